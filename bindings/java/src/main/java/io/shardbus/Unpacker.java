package io.shardbus;

import java.io.IOException;
import java.util.Arrays;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessagePack.Code;
import org.msgpack.core.MessagePackException;
import org.msgpack.core.MessageUnpacker;
import org.msgpack.value.Value;
import org.msgpack.value.ValueFactory;

/**
 * Reads MessagePack values from an array, and throws MALFORMED for anything else. Unlike the
 * library's reader it costs nothing to set up, limits nesting, and allocates only for what the
 * input can hold.
 */
final class Unpacker {
  private static final int DEPTH_MAX = 32;

  private final byte[] bytes;
  private int position;

  Unpacker(byte[] bytes) {
    this.bytes = bytes;
  }

  int position() {
    return position;
  }

  Value next() {
    return read(0);
  }

  private Value read(int depth) {
    byte code = (byte) unsigned(1);
    if (code >= Code.NEGFIXINT_PREFIX) {
      return ValueFactory.newInteger(code);
    }
    if (code < Code.NIL) {
      return code >= Code.FIXSTR_PREFIX ? ValueFactory.newString(take(code & 31), true)
          : container(code < Code.FIXARRAY_PREFIX, code & 15, depth);
    }
    return switch (code) {
      case Code.NIL -> ValueFactory.newNil();
      case Code.FALSE, Code.TRUE -> ValueFactory.newBoolean(code == Code.TRUE);
      case Code.BIN8, Code.BIN16, Code.BIN32 ->
          ValueFactory.newBinary(take(unsigned(1 << code - Code.BIN8)), true);
      case Code.STR8, Code.STR16, Code.STR32 ->
          ValueFactory.newString(take(unsigned(1 << code - Code.STR8)), true);
      case Code.ARRAY16, Code.ARRAY32 ->
          container(false, unsigned(2 << code - Code.ARRAY16), depth);
      case Code.MAP16, Code.MAP32 -> container(true, unsigned(2 << code - Code.MAP16), depth);
      case Code.UINT8, Code.UINT16, Code.UINT32, Code.UINT64 -> {
        long number = unsigned(1 << code - Code.UINT8);
        yield number >= 0 ? ValueFactory.newInteger(number) : readRare(position - 1 - Long.BYTES);
      }
      case Code.INT8, Code.INT16, Code.INT32, Code.INT64 -> {
        int unused = Long.SIZE - (8 << code - Code.INT8);
        yield ValueFactory.newInteger(unsigned(1 << code - Code.INT8) << unused >> unused);
      }
      default -> readRare(position - 1);
    };
  }

  private Value readRare(int start) {
    try {
      MessageUnpacker extent = MessagePack.newDefaultUnpacker(bytes, start, bytes.length - start);
      extent.skipValue();
      position = start + (int) extent.getTotalReadBytes();
      return MessagePack.newDefaultUnpacker(bytes, start, position - start).unpackValue();
    } catch (IOException | MessagePackException e) {
      throw new ShardbusException(ErrorCode.MALFORMED, "not MessagePack: " + e, e);
    }
  }

  private Value container(boolean isMap, long count, int depth) {
    if (depth == DEPTH_MAX) {
      throw new ShardbusException(ErrorCode.MALFORMED, "a container is nested too deeply");
    }
    Value[] items = new Value[available(isMap ? 2 * count : count)];
    for (int index = 0; index < items.length; index++) {
      items[index] = read(depth + 1);
    }
    return isMap ? ValueFactory.newMap(items, true) : ValueFactory.newArray(items, true);
  }

  private byte[] take(long count) {
    int start = position;
    position += available(count);
    return Arrays.copyOfRange(bytes, start, position);
  }

  private long unsigned(int width) {
    long number = 0;
    for (int left = available(width); left > 0; left--) {
      number = number << 8 | bytes[position++] & 0xff;
    }
    return number;
  }

  private int available(long count) {
    if (count > bytes.length - position) {
      throw new ShardbusException(ErrorCode.MALFORMED, "not MessagePack: a value is cut short");
    }
    return (int) count;
  }
}
