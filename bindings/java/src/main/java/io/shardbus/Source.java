package io.shardbus;

import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;

/** Where decoded data comes from, which decides how closely it must fit its type. */
enum Source {
  MESSAGE,
  /** A payload for a defined type: no key is dropped, and no kind becomes another. */
  VALIDATED_MESSAGE,
  /** The input or result of an upgrade. A tree cannot express every kind, so it is converted. */
  UPGRADE,
  STORE,
  /** A stored event that a client reads, without the keys that a later release has added. */
  NEWER_EVENT,
  /** A moved state whose unknown keys are dropped. */
  LENIENT_MOVE;

  static Source of(DeserializationConfig config) {
    return config.getAttributes().getAttribute(Source.class) instanceof Source set ? set : MESSAGE;
  }

  boolean isMessage() {
    return this == MESSAGE || this == VALIDATED_MESSAGE;
  }

  static boolean isExact(DeserializationContext context) {
    return of(context.getConfig()).isExact();
  }

  boolean isExact() {
    return this == STORE || this == NEWER_EVENT || this == LENIENT_MOVE;
  }
}
