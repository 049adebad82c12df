package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;

/**
 * How a turn ended.
 *
 * @param data a state, durable changes, an error text, or null
 * @param answers envelopes that precede the report, as do the effects
 * @param interrupts whether the activation must start no further turn
 */
record Report(
    Outcome outcome, byte[] data, List<byte[]> answers, List<byte[]> effects, boolean interrupts) {
  /** In the order of their numbers on the wire. */
  enum Outcome { DONE, FAILED, SKIPPED, INACTIVE, EXPIRED, REFUSED }

  /** Makes the node replace the object, and deliver the turn's calls to the new one. */
  static final Report REPLACE = new Report(Outcome.SKIPPED, null, List.of(), List.of(), true);

  static Report of(Outcome outcome, String text) {
    return new Report(outcome, text == null ? null : Wire.shorten(text).getBytes(UTF_8),
        List.of(), List.of(), false);
  }
}
