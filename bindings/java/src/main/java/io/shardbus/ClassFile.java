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
import java.util.regex.Pattern;

/** The calls and field accesses of each method, from its bytes (JVM specification, chapter 4). */
final class ClassFile {
  /** A method or field. The owner is a name for {@link Class#forName}. */
  record Member(String owner, String name, String descriptor) {}

  /** RETURN is the return of an object, and LOAD and STORE concern local objects. */
  enum Kind {
    CALL, LAMBDA, DYNAMIC, GET, PUT, STATIC, GET_ITEM, PUT_ITEM, LOAD, STORE, RETURN, JUMP, OTHER
  }

  /**
   * An instruction other than a cast.
   *
   * @param target the field, the called method or a lambda's body
   * @param operand the local variable, where a jump leads, or else the opcode
   * @param pops the values that it takes from the stack, or more than any stack has if unknown
   */
  record Instruction(int offset, Kind kind, Member target, String lambdaInterface, int operand,
      int pops, int pushes) {
    boolean hasReceiver() {
      return kind != Kind.CALL || operand != INVOKE_STATIC;
    }

    boolean isVirtual() {
      return kind == Kind.CALL && operand != INVOKE_STATIC && operand != INVOKE_SPECIAL;
    }
  }

  static final int LAMBDA_BYTES = 5;
  static final int PUT_OBJECT_ITEM = 83;
  private static final int UNKNOWN = 1 << 16;
  private static final Pattern PARAMETER = Pattern.compile("L[^;]*;|[A-Z]");
  private static final int INVOKE_SPECIAL = 183;
  private static final int INVOKE_STATIC = 184;
  private static final int CHECK_CAST = 192;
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
  private final List<String> bootstrapOwners = new ArrayList<>();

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
      String owner = handle(bootstraps.getChar()).owner();
      bootstrapOwners.add(owner);
      boolean isLambda = owner.endsWith(".LambdaMetafactory");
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

  /**
   * Returns the index of the instruction that takes this one's result as its first operand, such
   * as the receiver of a call. Returns -1 for any other use, and if that cannot be followed.
   */
  static int consumer(List<Instruction> code, int producer) {
    int depth = code.get(producer).pushes();
    for (int at = producer + 1; depth > 0 && at < code.size(); at++) {
      Instruction next = code.get(at);
      if (next.pops() >= depth) {
        return next.pops() == depth ? at : -1;
      }
      depth += next.pushes() - next.pops();
    }
    return -1;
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
      if (opcode >= 178 && opcode <= 186) {
        all.add(access(at, opcode, code.getChar(at + 1)));
      } else if (opcode != CHECK_CAST) {
        all.add(plain(code, at, opcode));
      }
    }
    return all;
  }

  private static Instruction plain(ByteBuffer code, int at, int opcode) {
    return switch (opcode) {
      case 25 -> step(at, Kind.LOAD, code.get(at + 1), 0, 1);
      case 42, 43, 44, 45 -> step(at, Kind.LOAD, opcode - 42, 0, 1);
      case 58 -> step(at, Kind.STORE, code.get(at + 1), 1, 0);
      case 75, 76, 77, 78 -> step(at, Kind.STORE, opcode - 75, 1, 0);
      case 46, 47, 48, 49, 50, 51, 52, 53 -> step(at, Kind.GET_ITEM, opcode, 2, 1);
      case 79, 80, 81, 82, 83, 84, 85, 86 -> step(at, Kind.PUT_ITEM, opcode, 3, 0);
      case 87 -> step(at, Kind.OTHER, opcode, 1, 0); // pop
      case 89, 187 -> step(at, Kind.OTHER, opcode, 0, 1); // dup, new
      case 92 -> step(at, Kind.OTHER, opcode, 0, 2); // dup2, as in counts[i]++
      case 116, 117, 118, 119, 188, 189 -> step(at, Kind.OTHER, opcode, 1, 1); // negate, new array
      case 167 -> step(at, Kind.JUMP, at + code.getShort(at + 1), UNKNOWN, 0);
      case 176 -> step(at, Kind.RETURN, opcode, 1, 0);
      default -> step(at, Kind.OTHER, opcode, opcode >= 1 && opcode <= 41 ? 0 // constants, loads
          : opcode >= 96 && opcode <= 131 ? 2 // arithmetic
          : opcode >= 133 && opcode <= 147 ? 1 : UNKNOWN, 1); // conversions
    };
  }

  private static Instruction step(int at, Kind kind, int operand, int pops, int pushes) {
    return new Instruction(at, kind, null, null, operand, pops, pushes);
  }

  private Instruction access(int at, int opcode, int constant) {
    String descriptor = texts[second(second(constant))];
    int end = descriptor.indexOf(')') + 1;
    int parameters = (int) PARAMETER.matcher(descriptor).region(0, end).results().count();
    return switch (opcode) {
      case 178 -> new Instruction(at, Kind.STATIC, member(constant), null, opcode, 0, 1);
      case 179 -> new Instruction(at, Kind.STATIC, member(constant), null, opcode, 1, 0);
      case 180 -> new Instruction(at, Kind.GET, member(constant), null, opcode, 1, 1);
      case 181 -> new Instruction(at, Kind.PUT, member(constant), null, opcode, 2, 0);
      case 186 -> dynamicCall(at, first(constant), descriptor.substring(end), parameters);
      default -> new Instruction(at, Kind.CALL, member(constant), null, opcode,
          parameters + (opcode == INVOKE_STATIC ? 0 : 1), descriptor.endsWith("V") ? 0 : 1);
    };
  }

  private Instruction dynamicCall(int at, int bootstrap, String result, int parameters) {
    Member body = lambdaBodies.get(bootstrap);
    if (body == null) { // javac's own join texts, compare records and choose cases
      boolean known = bootstrapOwners.get(bootstrap).startsWith("java.lang.");
      return step(at, known ? Kind.OTHER : Kind.DYNAMIC, 0, parameters, 1);
    }
    return new Instruction(at, Kind.LAMBDA, body,
        result.substring(1, result.length() - 1).replace('/', '.'), 0, parameters, 1);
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
