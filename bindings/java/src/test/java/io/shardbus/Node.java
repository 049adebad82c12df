package io.shardbus;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** A shardbusd process for tests. */
final class Node implements AutoCloseable {
  final String address;
  private final Process process;

  Node(String... options) throws IOException {
    List<String> command = new ArrayList<>(List.of(System.getProperty("shardbus.daemon"),
        "--log-level", "warn", "--handoff-timeout", "30s", "--leave-timeout", "60s"));
    command.addAll(List.of(options));
    if (!command.contains("--listen")) {
      command.addAll(List.of("--listen", "tcp://127.0.0.1:0"));
    }
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.environment().keySet().removeIf(name -> name.startsWith("SHARDBUS_"));
    process = builder.redirectError(ProcessBuilder.Redirect.INHERIT).start();
    address = process.inputReader().readLine().replaceAll(".* listen=(\\S+).*", "$1");
  }

  void leave() throws InterruptedException {
    process.toHandle().destroy();
    assertEquals(0, process.waitFor());
  }

  void pause() throws IOException, InterruptedException {
    String command = "kill -STOP " + process.pid();
    assertEquals(0, new ProcessBuilder("sh", "-c", command).start().waitFor());
  }

  void kill() {
    process.destroyForcibly().onExit().join();
  }

  @Override
  public void close() {
    kill();
  }
}
