package io.shardbus;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The FRONT address of a node. */
record Address(String host, int port) {
  private static final Pattern FORM =
      Pattern.compile("(?:tcp://)?(\\[[\\w:.%]+]|[\\w.-]+):(\\d{1,5})");

  static Address parse(String text) {
    Matcher parts = FORM.matcher(text.strip());
    int port = parts.matches() ? Integer.parseInt(parts.group(2)) : 0;
    if (port < 1 || port > 65_535) {
      throw new ShardbusException(
          ErrorCode.BAD_ADDRESS, "cannot connect to \"" + text + "\"; use tcp://HOST:PORT");
    }
    return new Address(parts.group(1), port);
  }

  @Override
  public String toString() {
    return "tcp://" + host + ":" + port;
  }
}
