package io.shardbus;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;

/** Settings of a client or worker, which reads them when it starts. Not thread-safe. */
public final class Options {
  final List<Address> addresses;
  String cluster = "";
  String name = "";
  long connectTimeoutMs = 5000;
  long timeoutMs = 5000;
  long maxPauseMs;
  RetryPolicy retry;
  Path clientKey;
  Path serverKey;
  long queueMessages = 65_536;
  long queueBytes = 256 << 20;
  int threads = 64;
  boolean portableKeys;
  Consumer<ObjectMapper> mapper = Codec.UNCHANGED;

  private Options(List<Address> addresses) {
    this.addresses = addresses;
  }

  /** Names the nodes to try in turn, as {@code tcp://HOST:PORT}; a string may list several. */
  public static Options of(String... addresses) {
    Libraries.require();
    Checks.require(addresses.length > 0, "no address; name at least one node");
    return new Options(
        Arrays.stream(String.join(",", addresses).split(",", -1)).map(Address::parse).toList());
  }

  /** Refuses nodes of another cluster. By default any will do. */
  public Options cluster(String expected) {
    Checks.text("the cluster name", expected, 0, 64);
    cluster = expected;
    return this;
  }

  /** Sets the label of this process in the nodes' logs. */
  public Options name(String label) {
    Checks.text("the name", label, 0, 64);
    name = label;
    return this;
  }

  /** Limits the wait for the first session; default 5 s. Reconnecting never gives up. */
  public Options connectTimeout(Duration timeout) {
    connectTimeoutMs = Checks.millis("connectTimeout", timeout, 1);
    return this;
  }

  /** Sets the default timeout of asks, otherwise 5 s. */
  public Options timeout(Duration timeout) {
    timeoutMs = Checks.millis("timeout", timeout, 1);
    return this;
  }

  /**
   * Sets how long a worker's JVM may stand still, as for garbage collection, before the node ends
   * its session; default four of the node's ping intervals, and at most a day. A worker that hangs
   * keeps its entities for as long.
   */
  public Options maxPause(Duration pause) {
    maxPauseMs = Checks.millis("maxPause", pause, 0, Duration.ofDays(1));
    return this;
  }

  /** Sets the default retry policy of asks, otherwise none. */
  public Options retry(RetryPolicy policy) {
    retry = policy;
    return this;
  }

  /**
   * Turns on CURVE.
   *
   * @param client this process's secret certificate
   * @param server the nodes' public certificate, or a folder of {@code *.key} files; it is read
   *     again for each connection
   */
  public Options keys(Path client, Path server) {
    Checks.require(client != null && server != null, "one key is missing; give both");
    clientKey = client;
    serverKey = server;
    return this;
  }

  /** Bounds the messages that wait for credit or a session; default 65,536 and 256 MiB. */
  public Options sendQueue(int messages, long bytes) {
    queueMessages = Checks.range("the queue's message limit", messages, 1, Integer.MAX_VALUE);
    queueBytes = Checks.range("the queue's byte limit", bytes, 1, Long.MAX_VALUE);
    return this;
  }

  /**
   * Sets how many handlers, and how many callbacks, run at once; default 64. A thread that waits
   * for a {@code CompletableFuture} does not count.
   */
  public Options threads(int count) {
    threads = (int) Checks.range("threads", count, 1, 16_384);
    return this;
  }

  /**
   * Sends map keys that are numbers or booleans as such, as the other languages do. By default,
   * payloads and replies have them as text.
   */
  public Options portableKeys() {
    portableKeys = true;
    return this;
  }

  /** Configures the Jackson mapper of payloads and states, for example to register modules. */
  public Options mapper(Consumer<ObjectMapper> customizer) {
    mapper = Objects.requireNonNull(customizer);
    return this;
  }
}
