package io.shardbus;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Makes the key "process" of a worker's HELLO, within the limits of lib/wire/WORKERS.md. */
final class ProcessInfo {
  // Not read from the manifest, which a shaded jar replaces.
  private static final String VERSION = "0.4.0";

  private ProcessInfo() {}

  static Map<String, Object> describe(Options options) {
    String host = hostName().replaceAll("[^!-~]", "?");
    return Map.of(
        "id", host.substring(0, Math.min(host.length(), 100)) + ":" + ProcessHandle.current().pid(),
        "language", "java", "package", VERSION,
        "addresses", options.addresses.stream().distinct().count(),
        "max_pause_ms", options.maxPauseMs, "slots", List.of(options.threads));
  }

  // getLocalHost comes second, because it may wait for a name server.
  private static String hostName() {
    Path linux = Path.of("/proc/sys/kernel/hostname");
    try {
      return Files.isReadable(linux)
          ? String.join("", Files.readAllLines(linux)) : InetAddress.getLocalHost().getHostName();
    } catch (IOException e) {
      return ""; // it is only a label
    }
  }
}
