package io.shardbus;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.classfile.Attributes;
import java.lang.classfile.BootstrapMethodEntry;
import java.lang.classfile.ClassModel;
import java.lang.classfile.CodeElement;
import java.lang.classfile.MethodModel;
import java.lang.classfile.Opcode;
import java.lang.classfile.TypeKind;
import java.lang.classfile.attribute.CodeAttribute;
import java.lang.classfile.constantpool.MemberRefEntry;
import java.lang.classfile.constantpool.MethodHandleEntry;
import java.lang.classfile.instruction.BranchInstruction;
import java.lang.classfile.instruction.FieldInstruction;
import java.lang.classfile.instruction.InvokeDynamicInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.classfile.instruction.LoadInstruction;
import java.lang.classfile.instruction.StoreInstruction;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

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
  private static final int INVOKE_SPECIAL = 183;
  private static final int INVOKE_STATIC = 184;
  private static final ClassValue<ClassFile> FILES = new ClassValue<>() {
    @Override
    protected ClassFile computeValue(Class<?> type) {
      String name = "/" + type.getName().replace('.', '/') + ".class";
      try (InputStream in = type.getResourceAsStream(name)) {
        if (in == null) {
          throw new IOException("its class loader does not offer " + name);
        }
        return new ClassFile(java.lang.classfile.ClassFile.of().parse(in.readAllBytes()));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      } catch (IllegalArgumentException malformed) {
        throw new UncheckedIOException(new IOException(malformed));
      }
    }
  };

  /** By name and descriptor, for the methods that have code. */
  final Map<String, List<Instruction>> methods = new HashMap<>();

  private ClassFile(ClassModel model) {
    for (MethodModel method : model.methods()) {
      method.findAttribute(Attributes.code()).ifPresent(code -> methods.put(
          method.methodName().stringValue() + method.methodType().stringValue(), decode(code)));
    }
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

  private static List<Instruction> decode(CodeAttribute code) {
    List<Instruction> all = new ArrayList<>();
    int at = 0;
    for (CodeElement element : code) {
      if (element instanceof java.lang.classfile.Instruction each) {
        if (each.opcode() != Opcode.CHECKCAST) {
          all.add(decode(code, at, each));
        }
        at += each.sizeInBytes();
      }
    }
    return all;
  }

  private static Instruction decode(CodeAttribute code, int at,
      java.lang.classfile.Instruction each) {
    int opcode = each.opcode().bytecode();
    return switch (each) {
      case FieldInstruction access -> access(at, each.opcode(), member(access.field()));
      case InvokeInstruction call -> new Instruction(at, Kind.CALL, member(call.method()), null,
          opcode, call.typeSymbol().parameterCount() + (opcode == INVOKE_STATIC ? 0 : 1),
          call.type().stringValue().endsWith("V") ? 0 : 1);
      case InvokeDynamicInstruction call -> dynamicCall(at, call);
      case LoadInstruction load when load.typeKind() == TypeKind.REFERENCE ->
          step(at, Kind.LOAD, load.slot(), 0, 1);
      case StoreInstruction store when store.typeKind() == TypeKind.REFERENCE ->
          step(at, Kind.STORE, store.slot(), 1, 0);
      case BranchInstruction jump when jump.opcode() == Opcode.GOTO ->
          step(at, Kind.JUMP, code.labelToBci(jump.target()), UNKNOWN, 0);
      default -> plain(at, opcode);
    };
  }

  private static Instruction plain(int at, int opcode) {
    return switch (opcode) {
      case 46, 47, 48, 49, 50, 51, 52, 53 -> step(at, Kind.GET_ITEM, opcode, 2, 1);
      case 79, 80, 81, 82, 83, 84, 85, 86 -> step(at, Kind.PUT_ITEM, opcode, 3, 0);
      case 87 -> step(at, Kind.OTHER, opcode, 1, 0); // pop
      case 89, 187 -> step(at, Kind.OTHER, opcode, 0, 1); // dup, new
      case 92 -> step(at, Kind.OTHER, opcode, 0, 2); // dup2, as in counts[i]++
      case 116, 117, 118, 119, 188, 189 -> step(at, Kind.OTHER, opcode, 1, 1); // negate, new array
      case 176 -> step(at, Kind.RETURN, opcode, 1, 0);
      default -> step(at, Kind.OTHER, opcode, opcode >= 1 && opcode <= 41 ? 0 // constants, loads
          : opcode >= 96 && opcode <= 131 ? 2 // arithmetic
          : opcode >= 133 && opcode <= 147 ? 1 : UNKNOWN, 1); // conversions
    };
  }

  private static Instruction step(int at, Kind kind, int operand, int pops, int pushes) {
    return new Instruction(at, kind, null, null, operand, pops, pushes);
  }

  private static Instruction access(int at, Opcode opcode, Member field) {
    return switch (opcode) {
      case GETSTATIC -> new Instruction(at, Kind.STATIC, field, null, opcode.bytecode(), 0, 1);
      case PUTSTATIC -> new Instruction(at, Kind.STATIC, field, null, opcode.bytecode(), 1, 0);
      case GETFIELD -> new Instruction(at, Kind.GET, field, null, opcode.bytecode(), 1, 1);
      default -> new Instruction(at, Kind.PUT, field, null, opcode.bytecode(), 2, 0);
    };
  }

  private static Instruction dynamicCall(int at, InvokeDynamicInstruction call) {
    BootstrapMethodEntry bootstrap = call.invokedynamic().bootstrap();
    String owner = member(bootstrap.bootstrapMethod().reference()).owner();
    int parameters = call.typeSymbol().parameterCount();
    if (!owner.endsWith(".LambdaMetafactory")
        || !(bootstrap.arguments().get(1) instanceof MethodHandleEntry body)) {
      // javac's own join texts, compare records and choose cases
      return step(at, owner.startsWith("java.lang.") ? Kind.OTHER : Kind.DYNAMIC, 0, parameters, 1);
    }
    String result = call.typeSymbol().returnType().descriptorString();
    return new Instruction(at, Kind.LAMBDA, member(body.reference()),
        result.substring(1, result.length() - 1).replace('/', '.'), 0, parameters, 1);
  }

  private static Member member(MemberRefEntry entry) {
    return new Member(entry.owner().asInternalName().replace('/', '.'),
        entry.name().stringValue(), entry.type().stringValue());
  }
}
