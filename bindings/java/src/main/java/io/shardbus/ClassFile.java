package io.shardbus;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The calls that each method of a class makes, from its bytes (JVM specification, chapter 4). */
final class ClassFile {
  /** A method. The owner is a name for {@link Class#forName}. */
  record Member(String owner, String name, String descriptor) {}

  /** RETURN is the return of an object. Casts and loads of local variables are left out. */
  enum Kind { CALL, LAMBDA, RETURN, JUMP, OTHER }

  /** The target is the called method or a lambda's body. Only a lambda has an interface. */
  record Instruction(int offset, Kind kind, Member target, String lambdaInterface) {}

  static final int LAMBDA_BYTES = 5;

  private static final int TABLE_SWITCH = 170;
  private static final int LOOKUP_SWITCH = 171;
  private static final int WIDE = 196;
  // By opcode, 64 in a row. The three above vary.
  private static final String LENGTHS =
      "1111111111111111232332222211111111111111111111111111112222211111"
      + "1111111111111111111111111111111111111111111111111111111111111111"
      + "1111311111111111111111111333333333333333320011111133333335532311"
      + "3311043355";
  private static final ClassValue<ClassFile> FILES = new ClassValue<>() {
    @Override
    protected ClassFile computeValue(Class<?> type) {
      String name = "/" + type.getName().replace('.', '/') + ".class";
      try (InputStream in = type.getResourceAsStream(name)) {
        if (in == null) {
          throw new IOException("its class loader does not offer " + name);
        }
        return new ClassFile(new DataInputStream(new ByteArrayInputStream(in.readAllBytes())));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  };

  /** By name and descriptor, for the methods that have code. */
  final Map<String, List<Instruction>> methods = new HashMap<>();
  private final String[] texts;
  private final int[] constants; // each holds up to two indexes
  private final List<Member> lambdaBodies = new ArrayList<>(); // by bootstrap method, or null

  private ClassFile(DataInputStream in) throws IOException {
    in.skipNBytes(8); // magic and version
    texts = new String[in.readChar()];
    constants = new int[texts.length];
    readConstants(in);
    in.skipNBytes(6); // flags, class and superclass
    in.skipNBytes(2L * in.readChar()); // interfaces
    readMembers(in); // fields
    Map<String, ByteBuffer> bodies = readMembers(in);
    ByteBuffer bootstraps = readAttribute(in, "BootstrapMethods");
    for (int left = bootstraps == null ? 0 : bootstraps.getChar(); left > 0; left--) {
      boolean isLambda = handle(bootstraps.getChar()).owner().endsWith(".LambdaMetafactory");
      int arguments = bootstraps.getChar();
      lambdaBodies.add(isLambda ? handle(bootstraps.getChar(bootstraps.position() + 2)) : null);
      bootstraps.position(bootstraps.position() + 2 * arguments);
    }
    bodies.forEach((name, code) -> methods.put(name, decode(code.slice(8, code.getInt(4)))));
  }

  /** Throws UncheckedIOException if the bytes are not available or not understood. */
  static ClassFile of(Class<?> type) {
    return FILES.get(type);
  }

  private void readConstants(DataInputStream in) throws IOException {
    for (int index = 1; index < texts.length; index++) {
      int tag = in.readByte();
      switch (tag) {
        case 1 -> texts[index] = in.readUTF();
        case 7, 8, 16, 19, 20 -> constants[index] = in.readChar();
        case 3, 4, 9, 10, 11, 12, 17, 18 -> constants[index] = in.readInt();
        case 15 -> constants[index] = in.readByte() << 16 | in.readChar();
        case 5, 6 -> { // a long or double takes two entries
          in.skipNBytes(8);
          index++;
        }
        default -> throw new IOException("a constant has the unknown tag " + tag);
      }
    }
  }

  private Map<String, ByteBuffer> readMembers(DataInputStream in) throws IOException {
    Map<String, ByteBuffer> bodies = new HashMap<>();
    for (int left = in.readChar(); left > 0; left--) {
      in.skipNBytes(2); // flags
      String name = texts[in.readChar()] + texts[in.readChar()];
      ByteBuffer code = readAttribute(in, "Code");
      if (code != null) {
        bodies.put(name, code);
      }
    }
    return bodies;
  }

  private ByteBuffer readAttribute(DataInputStream in, String wanted) throws IOException {
    ByteBuffer found = null;
    for (int left = in.readChar(); left > 0; left--) {
      String name = texts[in.readChar()];
      byte[] content = in.readNBytes(in.readInt());
      found = name.equals(wanted) ? ByteBuffer.wrap(content) : found;
    }
    return found;
  }

  private List<Instruction> decode(ByteBuffer code) {
    List<Instruction> all = new ArrayList<>();
    for (int at = 0; at < code.limit(); at += length(code, at)) {
      int opcode = code.get(at) & 0xff;
      switch (opcode) {
        case 182, 183, 184, 185 -> // invokevirtual, -special, -static and -interface
            all.add(new Instruction(at, Kind.CALL, member(code.getChar(at + 1)), null));
        case 186 -> all.add(dynamicCall(at, code.getChar(at + 1)));
        case 176 -> all.add(new Instruction(at, Kind.RETURN, null, null));
        case 167 -> all.add(new Instruction(at, Kind.JUMP, null, null));
        default -> {
          if ((opcode < 21 || opcode > 45) && opcode != 192) { // iload to aload_3; checkcast
            all.add(new Instruction(at, Kind.OTHER, null, null));
          }
        }
      }
    }
    return all;
  }

  private Instruction dynamicCall(int at, int constant) {
    Member body = lambdaBodies.get(first(constant));
    if (body == null) {
      return new Instruction(at, Kind.OTHER, null, null);
    }
    String descriptor = texts[second(second(constant))];
    return new Instruction(at, Kind.LAMBDA, body, descriptor
        .substring(descriptor.indexOf(")L") + 2, descriptor.length() - 1).replace('/', '.'));
  }

  private static int length(ByteBuffer code, int at) {
    int opcode = code.get(at) & 0xff;
    int table = at + 4 & ~3;
    return switch (opcode) {
      case TABLE_SWITCH ->
          table - at + 16 + 4 * (code.getInt(table + 8) - code.getInt(table + 4));
      case LOOKUP_SWITCH -> table - at + 8 + 8 * code.getInt(table + 4);
      case WIDE -> 2 * length(code, at + 1);
      default -> LENGTHS.charAt(opcode) - '0';
    };
  }

  private Member handle(int constant) {
    return member(second(constant));
  }

  private Member member(int constant) {
    return new Member(texts[second(first(constant))].replace('/', '.'),
        texts[first(second(constant))], texts[second(second(constant))]);
  }

  private int first(int constant) {
    return constants[constant] >>> 16;
  }

  private int second(int constant) {
    return constants[constant] & 0xffff;
  }
}
