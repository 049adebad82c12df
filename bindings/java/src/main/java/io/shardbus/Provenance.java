package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HexFormat;
import java.util.Optional;
import java.util.UUID;

/** Who sent one message, and an id for it that never changes (lib/wire/CALLS.md). Thread-safe. */
final class Provenance {
  private static final HexFormat HEX = HexFormat.of().withUpperCase();

  private final Turn turn;
  private final Field headers;
  private String messageId;

  Provenance(Turn turn, Field headers) {
    this.turn = turn;
    this.headers = headers;
  }

  Optional<EntityAddress> caller() {
    Field from = headers.get("$from");
    return from.isNil() ? Optional.empty()
        : Optional.of(new EntityAddress(from.at(0).text(), from.at(1).bytes()));
  }

  synchronized String messageId() {
    if (messageId == null) {
      byte[] operation = headers.get("op").bytes();
      String last =
          operation.length > 0 ? escape(operation) : UUID.randomUUID().toString().replace("-", "");
      messageId = escape(turn.type.getBytes(UTF_8)) + "/" + escape(turn.id) + "/" + last;
    }
    return messageId;
  }

  private static String escape(byte[] part) {
    StringBuilder text = new StringBuilder();
    for (byte next : part) {
      if (next > 0 && (Character.isLetterOrDigit(next) || "-._~".indexOf(next) >= 0)) {
        text.append((char) next);
      } else {
        text.append('%').append(HEX.toHexDigits(next));
      }
    }
    return text.toString();
  }
}
