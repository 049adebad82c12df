package io.shardbus;

import io.shardbus.ClassFile.Instruction;
import io.shardbus.ClassFile.Kind;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.stream.Stream;

/** Reads what constructors assign. Running one would not tell a constant from the time of day. */
final class Initialisers {
  private Initialisers() {}

  /** Whether the field is certainly null, zero or false in a new object. */
  static boolean leaveBlank(Class<?> type, String field) {
    List<Class<?>> classes = Stream.<Class<?>>iterate(
        type, each -> each != Object.class, Class::getSuperclass).toList();
    List<String> names = classes.stream().map(Class::getName).toList();
    try {
      return classes.stream().allMatch(owner -> ClassFile.of(owner).methods.entrySet().stream()
          .filter(method -> method.getKey().equals("<init>()V"))
          .anyMatch(constructor -> constructor.getValue().stream()
              .noneMatch(step -> mayAssign(step, field, owner, names))));
    } catch (UncheckedIOException unreadable) {
      return false;
    }
  }

  private static boolean mayAssign(
      Instruction step, String field, Class<?> owner, List<String> classes) {
    if (step.kind() == Kind.PUT) {
      return step.target().name().equals(field);
    }
    if (step.kind() != Kind.CALL && step.kind() != Kind.LAMBDA) {
      return false;
    }
    ClassFile.Member called = step.target();
    boolean isSuper = called.owner().equals(owner.getSuperclass().getName())
        && (called.name() + called.descriptor()).equals("<init>()V");
    return !isSuper && (classes.contains(called.owner()) || classes.stream()
        .anyMatch(name -> called.descriptor().contains("L" + name.replace('.', '/') + ";")));
  }
}
