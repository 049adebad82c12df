package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.ResourceBundle;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Keeps text from other processes from controlling a terminal or forging a line of a log. */
final class Log implements System.Logger {
  // Control characters, line separators, and changes of direction.
  private static final Pattern UNSAFE =
      Pattern.compile("[\\p{Cc}\\x{2028}-\\x{202e}\\x{2066}-\\x{2069}]");
  private static final HexFormat ESCAPES = HexFormat.of().withPrefix("\\x");

  private final System.Logger target = System.getLogger("io.shardbus");

  @Override
  public String getName() {
    return target.getName();
  }

  @Override
  public boolean isLoggable(Level level) {
    return target.isLoggable(level);
  }

  @Override
  public void log(Level level, ResourceBundle bundle, String format, Object... parameters) {
    target.log(level, bundle, printable(format), parameters);
  }

  /** A logger prints an exception as it is, so an unsafe one becomes part of the message. */
  @Override
  public void log(Level level, ResourceBundle bundle, String message, Throwable thrown) {
    List<String> lines = thrown != null && isLoggable(level) ? linesOf(thrown) : List.of();
    if (lines.stream().noneMatch(UNSAFE.asPredicate()) && lines.stream().skip(1)
        .allMatch(line -> line.startsWith(" ") || line.startsWith("Caused by: "))) {
      target.log(level, bundle, printable(message), thrown);
    } else {
      target.log(level, printable(message) + "\n  "
          + String.join("\n  ", lines.stream().map(Log::printable).toList()));
    }
  }

  private static List<String> linesOf(Throwable thrown) {
    StringWriter trace = new StringWriter();
    try {
      thrown.printStackTrace(new PrintWriter(trace));
    } catch (RuntimeException unprintable) {
      return List.of(thrown.getClass().getName(), "It cannot be printed.");
    }
    return Arrays.stream(trace.toString().split(System.lineSeparator()))
        .map(line -> line.replaceFirst("^\t+", "  ")).toList();
  }

  private static String printable(String text) {
    return UNSAFE.matcher(text).replaceAll(
        found -> Matcher.quoteReplacement(ESCAPES.formatHex(found.group().getBytes(UTF_8))));
  }
}
