package io.shardbus;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessagePack.PackerConfig;
import org.msgpack.core.MessagePacker;
import org.msgpack.core.buffer.MessageBufferOutput;
import org.msgpack.jackson.dataformat.MessagePackGenerator;
import org.msgpack.jackson.dataformat.MessagePackSerializedString;

/** Writes MessagePack, and refuses a value while Jackson still knows the path to it. */
final class Generator extends MessagePackGenerator {
  static final PackerConfig SMALL = new PackerConfig().withBufferSize(64);

  // A fixed limit, so that what one thread could write does not overflow the stack of another.
  private static final int DEPTH_MAX = 1024;
  private static final PackerConfig WIDE_LONGS = new WideLongs();

  private int depth;
  private boolean writesTree; // whose longs were wide when an upgrade read them

  private Generator(ObjectMapper mapper, OutputStream out, PackerConfig config, boolean reuse)
      throws IOException {
    super(mapper.getFactory().getGeneratorFeatures(), mapper, out, config, reuse, false);
  }

  static byte[] encode(ObjectMapper mapper, Object value, boolean stored) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    Generator out = new Generator(mapper, bytes, stored ? WIDE_LONGS : SMALL, true);
    out.writesTree = value instanceof JsonNode;
    mapper.writeValue(out, value);
    out.close();
    return bytes.toByteArray();
  }

  /** Returns a generator that leaves this thread's buffer to the one that is already open. */
  static Generator nested(ObjectMapper mapper, OutputStream out) throws IOException {
    return new Generator(mapper, out, SMALL, false);
  }

  static boolean fits(BigInteger number) {
    return number.bitLength() <= (number.signum() < 0 ? Long.SIZE - 1 : Long.SIZE);
  }

  /** Writes all 64 bits, except for a whole state or event, whose class is declared. */
  void writeWide(long number) throws IOException {
    if (depth == 0) {
      writeNumber(number);
    } else {
      super.writeNumber(number);
    }
  }

  @Override
  public void writeNumber(long number) throws IOException {
    if (number == (int) number && !writesTree) {
      super.writeNumber((int) number);
    } else {
      super.writeNumber(number);
    }
  }

  @Override
  public void writeNumber(BigInteger number) throws IOException {
    if (number != null && !fits(number)) {
      throw new IllegalArgumentException("the integer has more than 64 bits; use a BigDecimal");
    }
    super.writeNumber(number);
  }

  // The tree that an upgrade returns may still have the names that Tokens made.
  @Override
  public void writeFieldName(String name) {
    if (!KeyNames.isPacked(name) && !KeyNames.isScalar(name)) {
      super.writeFieldName(name);
      return;
    }
    try {
      writeFieldName(new MessagePackSerializedString(KeyNames.plain(getCodec(), name)));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void writeStartArray() {
    descend();
    super.writeStartArray();
  }

  @Override
  public void writeStartObject() {
    descend();
    super.writeStartObject();
  }

  @Override
  public void writeEndArray() throws IOException {
    depth--;
    super.writeEndArray();
  }

  @Override
  public void writeEndObject() throws IOException {
    depth--;
    super.writeEndObject();
  }

  private void descend() {
    if (++depth > DEPTH_MAX) {
      throw new IllegalArgumentException("the value has a cycle, or more than " + DEPTH_MAX
          + " levels; refer to other objects by id");
    }
  }

  /** A small number reaches packLong only if it is meant to be wide. */
  private static final class WideLongs extends PackerConfig {
    @Override
    public MessagePacker newPacker(OutputStream forKey) {
      return SMALL.newPacker(forKey);
    }

    @Override
    public MessagePacker newPacker(MessageBufferOutput output) {
      return new MessagePacker(output, this) {
        @Override
        public MessagePacker packLong(long number) throws IOException {
          return number != (int) number ? super.packLong(number) : writePayload(
              ByteBuffer.allocate(9).put(MessagePack.Code.INT64).putLong(number).array());
        }
      };
    }
  }
}
