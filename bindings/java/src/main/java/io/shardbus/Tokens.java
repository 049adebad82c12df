package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.ObjectCodec;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.util.TokenBuffer;
import java.io.IOException;
import java.math.BigInteger;
import java.util.Arrays;
import org.msgpack.core.MessageFormat;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessageUnpacker;

/**
 * Turns MessagePack into Jackson's tokens. The format's own parser truncates integers, cannot read
 * a record as a key, and decodes short texts in the platform's charset.
 */
final class Tokens {
  private static final StreamReadConstraints UNLIMITED =
      StreamReadConstraints.builder().maxNumberLength(Integer.MAX_VALUE).build();
  private static final int REPLACEMENT_CHARACTER = 0xfffd;

  private final ObjectCodec mapper;
  private final byte[] bytes;
  private final boolean exact;
  private final boolean keepsWidth;
  private final MessageUnpacker in;
  private final TokenBuffer out;

  private Tokens(ObjectCodec mapper, byte[] bytes, Source source) {
    this.mapper = mapper;
    this.bytes = bytes;
    exact = source.isExact();
    keepsWidth = !source.isMessage();
    in = MessagePack.newDefaultUnpacker(bytes);
    out = new TokenBuffer(mapper, false);
  }

  static JsonParser parser(ObjectCodec mapper, byte[] bytes, Source source) throws IOException {
    Tokens tokens = new Tokens(mapper, bytes, source);
    tokens.copyValue();
    return tokens.out.asParser(
        source.isMessage() ? mapper.getFactory().streamReadConstraints() : UNLIMITED);
  }

  /** Returns the encoding of the next value of an unpacker that reads these bytes. */
  static byte[] slice(MessageUnpacker in, byte[] bytes) throws IOException {
    int start = (int) in.getTotalReadBytes();
    in.skipValue();
    return Arrays.copyOfRange(bytes, start, (int) in.getTotalReadBytes());
  }

  private void copyValue() throws IOException {
    MessageFormat format = in.getNextFormat();
    switch (format.getValueType()) {
      case ARRAY -> {
        out.writeStartArray();
        for (int left = in.unpackArrayHeader(); left > 0; left--) {
          copyValue();
        }
        out.writeEndArray();
      }
      case MAP -> {
        out.writeStartObject();
        for (int left = in.unpackMapHeader(); left > 0; left--) {
          out.writeFieldName(readKey());
          copyValue();
        }
        out.writeEndObject();
      }
      case STRING -> out.writeString(readText());
      case BINARY -> out.writeEmbeddedObject(in.readPayload(in.unpackBinaryHeader()));
      case BOOLEAN -> out.writeBoolean(in.unpackBoolean());
      case INTEGER -> copyInteger(format);
      case FLOAT -> {
        if (keepsWidth && format == MessageFormat.FLOAT32) {
          out.writeNumber(in.unpackFloat());
        } else {
          out.writeNumber(in.unpackDouble());
        }
      }
      case EXTENSION -> out.writeEmbeddedObject(readExtension());
      default -> {
        in.unpackNil();
        out.writeNull();
      }
    }
  }

  private void copyInteger(MessageFormat format) throws IOException {
    if (format == MessageFormat.UINT64) {
      BigInteger number = in.unpackBigInteger();
      if (number.bitLength() < Long.SIZE) {
        out.writeNumber(number.longValue());
      } else {
        out.writeNumber(number);
      }
      return;
    }
    long number = in.unpackLong();
    if (number != (int) number || keepsWidth && format == MessageFormat.INT64) { // see LongWriter
      out.writeNumber(number);
    } else {
      out.writeNumber((int) number);
    }
  }

  private Object readExtension() throws IOException {
    if (mapper.getFactory() instanceof Format format) {
      return format.readExtension(in);
    }
    // The application has copied the mapper.
    try (JsonParser parser = mapper.getFactory().createParser(slice(in, bytes))) {
      parser.nextToken();
      return parser.getEmbeddedObject();
    }
  }

  private String readText() throws IOException {
    byte[] utf8 = in.readPayload(in.unpackRawStringHeader());
    String text = new String(utf8, UTF_8);
    if (exact && !isIntact(text, utf8)) {
      throw new IOException("the text at " + out.getOutputContext().pathAsPointer()
          + " is not UTF-8");
    }
    return text;
  }

  private String readKey() throws IOException {
    MessageFormat format = in.getNextFormat();
    return switch (format.getValueType()) {
      case STRING -> readText();
      case BOOLEAN -> KeyNames.ofScalar(in.unpackBoolean(), exact);
      case INTEGER -> KeyNames.ofScalar(
          format == MessageFormat.UINT64 ? in.unpackBigInteger() : in.unpackLong(), exact);
      case FLOAT -> KeyNames.ofScalar(in.unpackDouble(), exact);
      case BINARY -> {
        byte[] packed = slice(in, bytes);
        byte[] content = Field.parse(packed).bytes();
        String text = new String(content, UTF_8);
        yield !exact && isIntact(text, content) ? text : KeyNames.ofPacked(packed);
      }
      default -> KeyNames.ofPacked(slice(in, bytes));
    };
  }

  private static boolean isIntact(String text, byte[] utf8) {
    return text.indexOf(REPLACEMENT_CHARACTER) < 0 || Arrays.equals(text.getBytes(UTF_8), utf8);
  }
}
