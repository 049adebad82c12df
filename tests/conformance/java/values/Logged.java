package io.shardbus;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import java.util.logging.Logger;

/** Collects the package's log until it is closed. */
final class Logged extends Handler implements AutoCloseable {
  private final Logger logger = Logger.getLogger("io.shardbus");
  private final List<String> lines = new CopyOnWriteArrayList<>();

  Logged() {
    logger.addHandler(this);
  }

  void expect(int count, String text) {
    if (lines.stream().filter(line -> line.contains(text)).count() != count) {
      throw new AssertionError("expected " + count + " lines with " + text + " in " + lines);
    }
  }

  @Override
  public void publish(LogRecord line) {
    lines.add(line.getMessage());
  }

  @Override
  public void flush() {}

  @Override
  public void close() {
    logger.removeHandler(this);
  }
}
