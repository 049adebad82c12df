package io.shardbus;

import io.shardbus.ClassFile.Instruction;
import io.shardbus.ClassFile.Kind;
import io.shardbus.ClassFile.Member;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The fields that some code assigns, and those whose objects it is seen to change in place. */
final class FieldUse {
  private static final Pattern CHANGES = Pattern.compile("(add|put|set|offer|push|merge|compute"
      + "|replace|remove|retain|clear|poll|pop|sort|append|insert|delete|increment|decrement"
      + "|getAnd|update|accumulate|compareAnd|fill)([A-Z].*)?");
  private static final Pattern COPIES = Pattern.compile("clone|stream|(copy|to|with)([A-Z].*)?");

  private final Set<Member> assigned = new HashSet<>();
  private final Set<Member> changed = new HashSet<>(); // fields, or their accessors

  /** Whether this names a method that changes a container. */
  static boolean changes(Member method) {
    return CHANGES.matcher(method.name()).matches();
  }

  void read(List<Instruction> code) {
    for (int at = 0; at < code.size(); at++) {
      Instruction each = code.get(at);
      if (each.kind() == Kind.PUT) {
        assigned.add(each.target());
      } else if ((each.kind() == Kind.GET || each.isVirtual() && each.pops() == 1)
          && isChangedFrom(code, at)) {
        changed.add(each.target());
      }
    }
  }

  private static boolean isChangedFrom(List<Instruction> code, int producer) {
    int at = ClassFile.consumer(code, producer);
    if (at < 0) {
      return false;
    }
    Instruction use = code.get(at);
    return switch (use.kind()) {
      case PUT, PUT_ITEM -> true;
      case GET, GET_ITEM -> isChangedFrom(code, at);
      case LAMBDA -> changes(use.target());
      case CALL -> !use.target().owner().matches("java.(lang.String|math.*)")
          && (changes(use.target()) && (use.hasReceiver() || use.target().owner().matches("java.*"))
              || use.hasReceiver() && !COPIES.matcher(use.target().name()).matches()
                  && isChangedFrom(code, at));
      case STORE -> IntStream.range(at + 1, code.size())
          .filter(later -> code.get(later).operand() == use.operand())
          .takeWhile(later -> code.get(later).kind() != Kind.STORE)
          .anyMatch(later -> code.get(later).kind() == Kind.LOAD && isChangedFrom(code, later));
      default -> false;
    };
  }

  boolean isAssigned(References.Holder field) {
    return has(assigned, field) || field.isBox() && has(changed, field);
  }

  boolean isChanged(References.Holder field) {
    return has(changed, field);
  }

  private static boolean has(Set<Member> members, References.Holder field) {
    return members.stream().anyMatch(member -> (member.name().equals(field.name())
            || member.name().equalsIgnoreCase("get" + field.name()))
        && Stream.<Class<?>>iterate(field.owner(), Objects::nonNull, Class::getSuperclass)
            .anyMatch(owner -> owner.getName().equals(member.owner())));
  }
}
