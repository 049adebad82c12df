package io.shardbus;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A W3C trace context.
 *
 * @param traceparent the header of that name
 * @param tracestate the header of that name, or null
 */
public record Trace(String traceparent, String tracestate) {
  private static final Pattern PARENT = Pattern.compile("(?!ff)(?!00.{53}-)[0-9a-f]{2}"
      + "(-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2})(-.*)?");
  private static final Pattern STATE = Pattern.compile("[\t -~]{1,512}");

  /** Returns null for a malformed traceparent, and leaves out a malformed tracestate. */
  static Trace parse(String traceparent, String tracestate) {
    Matcher parent = PARENT.matcher(traceparent == null ? "" : traceparent.strip());
    boolean hasState = tracestate != null && STATE.matcher(tracestate).matches();
    return parent.matches()
        ? new Trace("00" + parent.group(1), hasState ? tracestate : null) : null;
  }
}
