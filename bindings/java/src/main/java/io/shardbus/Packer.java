package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.msgpack.core.MessageBufferPacker;
import org.msgpack.core.MessagePack.Code;
import org.msgpack.value.Value;

/**
 * Writes MessagePack in its shortest form. Setting up the library's packer costs more than writing
 * a whole envelope.
 */
final class Packer {
  private static final int SPARE_BYTES = 64;

  private byte[] bytes = new byte[SPARE_BYTES];
  private int size;

  byte[] toBytes() {
    return Arrays.copyOf(bytes, size);
  }

  /** Takes null, an integer, a text, bytes, a boolean, a Value, or an array, list or map. */
  Packer add(Object value) {
    if (value == null) {
      head(Code.NIL, 0, 0);
    } else if (value instanceof Number number) {
      integer(number.longValue());
    } else if (value instanceof byte[] content) {
      sized(Code.BIN8, content);
    } else if (value instanceof String text) {
      text(text.getBytes(UTF_8));
    } else if (value instanceof Boolean flag) {
      head(flag ? Code.TRUE : Code.FALSE, 0, 0);
    } else if (value instanceof Object[] elements) {
      container(Code.FIXARRAY_PREFIX, Code.ARRAY16, elements.length);
      for (Object element : elements) {
        add(element);
      }
    } else if (value instanceof List<?> list) {
      add(list.toArray());
    } else if (value instanceof Value packed) {
      value(packed);
    } else {
      mapHeader(((Map<?, ?>) value).size());
      ((Map<?, ?>) value).forEach((key, item) -> add(key).add(item));
    }
    return this;
  }

  void mapHeader(int count) {
    container(Code.FIXMAP_PREFIX, Code.MAP16, count);
  }

  private void value(Value value) {
    if (value.isIntegerValue() && value.asIntegerValue().isInLongRange()) {
      integer(value.asIntegerValue().toLong());
    } else if (value.isArrayValue()) {
      container(Code.FIXARRAY_PREFIX, Code.ARRAY16, value.asArrayValue().size());
      value.asArrayValue().forEach(this::value);
    } else {
      try (MessageBufferPacker out = Generator.SMALL.newBufferPacker()) {
        out.packValue(value);
        append(out.toByteArray());
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  private void integer(long number) {
    if (number >= -32 && number < 128) {
      head((int) number, 0, 0);
    } else {
      int step = widthStep(number < 0 ? ~number << 1 : number);
      head((number < 0 ? Code.INT8 : Code.UINT8) + step, number, 1 << step);
    }
  }

  private void text(byte[] utf8) {
    if (utf8.length < 32) {
      head(Code.FIXSTR_PREFIX | utf8.length, 0, 0);
      append(utf8);
    } else {
      sized(Code.STR8, utf8);
    }
  }

  private void sized(int code8, byte[] content) {
    int step = widthStep(content.length);
    head(code8 + step, content.length, 1 << step);
    append(content);
  }

  private void container(int fixed, int code16, int count) {
    if (count < 16) {
      head(fixed | count, 0, 0);
    } else {
      int step = Math.max(1, widthStep(count));
      head(code16 + step - 1, count, 1 << step);
    }
  }

  // The codes for 1, 2, 4 and 8 bytes are consecutive.
  private static int widthStep(long unsigned) {
    return unsigned >>> 8 == 0 ? 0 : unsigned >>> 16 == 0 ? 1 : unsigned >>> 32 == 0 ? 2 : 3;
  }

  private void head(int code, long number, int width) {
    reserve(1 + width);
    bytes[size++] = (byte) code;
    for (int shift = 8 * width - 8; shift >= 0; shift -= 8) {
      bytes[size++] = (byte) (number >> shift);
    }
  }

  private void append(byte[] content) {
    reserve(content.length);
    System.arraycopy(content, 0, bytes, size, content.length);
    size += content.length;
  }

  private void reserve(int more) {
    if (more > bytes.length - size) {
      bytes = Arrays.copyOf(bytes, Math.max(2 * size, size + more + SPARE_BYTES));
    }
  }
}
