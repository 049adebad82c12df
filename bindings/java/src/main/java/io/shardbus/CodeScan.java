package io.shardbus;

import io.shardbus.ClassFile.Instruction;
import io.shardbus.ClassFile.Kind;
import io.shardbus.ClassFile.Member;
import java.lang.StackWalker.StackFrame;
import java.lang.System.Logger.Level;
import java.lang.invoke.MethodType;
import java.lang.reflect.Modifier;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.stream.Stream;

/**
 * Reads from a callback's bytecode whether it may leave work running, because the JVM cannot say
 * which code gave a task to an executor. It follows calls within the application's packages. Any
 * other call, and any shared variable, counts as leaving work unless it is {@link Harmless}, or
 * can pass on nothing but immutable values.
 */
final class CodeScan {
  /** A function of the application, and the call that gave it to an {@link EntityType}. */
  record Callback(Object function, StackFrame caller) {
    static Callback of(Object function) {
      return new Callback(function, StackWalker
          .getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE)
          .walk(frames -> frames.skip(2).findFirst()).orElse(null));
    }
  }

  /** A method to read. If it is awaited, so is the future that it returns. */
  private record Visit(Member method, boolean awaited) {}

  boolean leavesWork; // or lets other code reach the entity
  boolean callsUnknown; // which is harmless unless that code can already reach the entity
  boolean storesObjects; // perhaps where a thread that already has the entity looks for work
  boolean rejects;
  private final Class<?> root;
  private final Set<Class<?>> made;
  private final FieldUse fields;
  private final Set<Object> functions = new HashSet<>();
  private final Set<Visit> seen = new HashSet<>();
  private final Deque<Visit> due = new ArrayDeque<>();

  /** Looks for overrides in the classes that are {@code made}, and adds those that it makes. */
  CodeScan(Callback callback, Set<Class<?>> made, FieldUse fields) {
    this.made = made;
    this.fields = fields;
    root = callback.function().getClass();
    try {
      addFunction(callback.function(), root.isHidden() ? writtenAt(callback.caller()) : null,
          callback.function() instanceof EntityType.Handler);
      while (!due.isEmpty()) {
        read(due.remove());
      }
    } catch (ReflectiveOperationException | RuntimeException | LinkageError e) {
      Link.LOG.log(Level.WARNING, "cannot read the code of " + root.getName() + " (" + e
          + "), so it is treated as if it started background work; put its classes in a jar");
      leavesWork = true;
    }
  }

  /** Returns the body of the lambda that is written as the call's last argument, or null. */
  private static Member writtenAt(StackFrame caller) {
    List<Instruction> code = ClassFile.of(caller.getDeclaringClass()).methods
        .getOrDefault(caller.getMethodName() + caller.getDescriptor(), List.of());
    for (int at = 1; at < code.size(); at++) {
      Instruction call = code.get(at);
      if (call.offset() == caller.getByteCodeIndex() && call.kind() == Kind.CALL
          && call.target().owner().equals(EntityType.class.getName())
          && code.get(at - 1).kind() == Kind.LAMBDA
          && code.get(at - 1).offset() + ClassFile.LAMBDA_BYTES == call.offset()
          && code.stream().noneMatch(each -> // as in a conditional expression
              each.kind() == Kind.JUMP && each.operand() == call.offset())) {
        return code.get(at - 1).target();
      }
    }
    return null;
  }

  private void addFunction(Object function, Member body, boolean awaited)
      throws ReflectiveOperationException {
    Class<?> type = function.getClass();
    if (body != null) {
      add(body, awaited);
    } else if (!type.isHidden()) {
      addMethods(type, awaited);
    } else { // it may be any lambda of its interface in the class that made it
      String wanted = type.getInterfaces()[0].getName();
      ClassFile.of(load(type.getName().replaceFirst("\\$\\$Lambda.*", ""))).methods.values()
          .stream().flatMap(List::stream).filter(each -> wanted.equals(each.lambdaInterface()))
          .forEach(each -> add(each.target(), awaited));
    }
    for (java.lang.reflect.Field captured : type.getDeclaredFields()) { // a wrapper's handler
      Object inner = captured.trySetAccessible() ? captured.get(function) : null;
      if (inner != null && !isJdk(inner.getClass())
          && (inner.getClass().isHidden() || inner instanceof EntityType.Handler)) {
        if (functions.add(inner)) {
          addFunction(inner, null, false);
        }
      } else {
        share(captured);
      }
    }
  }

  private void addMethods(Class<?> type, boolean awaited) {
    for (String method : ClassFile.of(type).methods.keySet()) {
      int split = method.indexOf('(');
      add(new Member(type.getName(), method.substring(0, split), method.substring(split)), awaited);
    }
  }

  private void add(Member method, boolean awaited) {
    Visit visit = new Visit(method, awaited);
    if (seen.add(visit)) {
      due.add(visit);
    }
  }

  private void share(java.lang.reflect.Field variable) {
    leavesWork |= !(Modifier.isFinal(variable.getModifiers())
        ? Harmless.isSafeToShare(variable.getGenericType(), this::isApplication)
        : Harmless.isValue(variable.getGenericType()));
  }

  private void read(Visit visit) throws ReflectiveOperationException {
    Member method = visit.method();
    Class<?> owner = load(method.owner());
    boolean constructs = method.name().equals("<init>");
    rejects |= RejectedException.class.isAssignableFrom(owner) || owner == EntityRef.class;
    if (!constructs) {
      addOverrides(owner, visit);
    }
    if (!isApplication(owner)) {
      checkUnread(owner, visit);
      return;
    }
    if (constructs) {
      construct(owner);
    }
    List<Instruction> code = codeOf(owner, method);
    if (code == null) {
      inherit(owner, visit);
      return;
    }
    if (!constructs) {
      fields.read(code);
    }
    for (int at = 0; at < code.size(); at++) {
      readInstruction(code, at, visit);
    }
  }

  private static List<Instruction> codeOf(Class<?> owner, Member method) {
    return ClassFile.of(owner).methods.get(method.name() + method.descriptor());
  }

  private void addOverrides(Class<?> owner, Visit visit) {
    Member method = visit.method();
    Stream.concat(made.stream(),
            Stream.of(owner.isSealed() ? owner.getPermittedSubclasses() : owner.getNestMembers()))
        .filter(kind -> owner.isAssignableFrom(kind) && isApplication(kind)).forEach(kind ->
            add(new Member(kind.getName(), method.name(), method.descriptor()), visit.awaited()));
  }

  // Code that is not read may call the new object through the types that it knows.
  private void construct(Class<?> type) {
    made.add(type);
    Class<?> base = type.getSuperclass();
    leavesWork |= !isJdk(base) && !isApplication(base) && !Throwable.class.isAssignableFrom(base);
    bases(type).flatMap(each -> Stream.of(each.getMethods()))
        .filter(method -> !isApplication(method.getDeclaringClass()))
        .map(method -> new Member(type.getName(), method.getName(), descriptor(method)))
        .filter(method -> codeOf(type, method) != null).forEach(method -> add(method, false));
  }

  private void inherit(Class<?> owner, Visit visit) {
    Member method = visit.method();
    if (!owner.isSealed() && (owner.isInterface() || declares(owner, method))) {
      callUnknown(method); // it is abstract or native
    }
    bases(owner).filter(base -> offers(base, method)).forEach(base ->
        add(new Member(base.getName(), method.name(), method.descriptor()), visit.awaited()));
  }

  private static Stream<Class<?>> bases(Class<?> type) {
    return Stream.concat(Stream.ofNullable(type.getSuperclass()), Stream.of(type.getInterfaces()));
  }

  private static boolean offers(Class<?> type, Member method) {
    return declares(type, method) || bases(type).anyMatch(base -> offers(base, method));
  }

  private static boolean declares(Class<?> type, Member method) {
    return Stream.of(type.getDeclaredMethods()).anyMatch(each ->
        each.getName().equals(method.name()) && descriptor(each).equals(method.descriptor()));
  }

  private static String descriptor(java.lang.reflect.Method method) {
    return MethodType.methodType(method.getReturnType(), method.getParameterTypes())
        .toMethodDescriptorString();
  }

  private void readInstruction(List<Instruction> code, int at, Visit visit)
      throws ReflectiveOperationException {
    Instruction each = code.get(at);
    Member target = each.target();
    switch (each.kind()) {
      case CALL -> {
        // The worker waits for a returned CompletionStage, but not for a plain Future.
        Class<?> result = signature(target.descriptor()).returnType();
        boolean stage = result == Object.class || CompletionStage.class.isAssignableFrom(result);
        add(target, (stage || isFuture(result)) && awaits(code, at, stage && visit.awaited()));
        Class<?> owner = load(target.owner());
        callsUnknown |= each.isVirtual() && isApplication(owner) && !made.contains(owner)
            && !owner.isSealed() && !Modifier.isFinal(owner.getModifiers());
      }
      case LAMBDA -> add(target, calls(code.get(at + 1), "thenCompose(Async)?")
          && awaits(code, at + 1, visit.awaited()));
      case STATIC -> share(field(load(target.owner()), target.name()).orElseThrow());
      case GET -> callsUnknown |= isFunction(signature("()" + target.descriptor()).returnType());
      case PUT -> storesObjects |= !visit.method().name().equals("<init>")
          && !Harmless.isValue(signature("()" + target.descriptor()).returnType());
      case PUT_ITEM -> storesObjects |= each.operand() == ClassFile.PUT_OBJECT_ITEM;
      case DYNAMIC -> leavesWork = true;
      default -> {}
    }
  }

  private static Optional<java.lang.reflect.Field> field(Class<?> owner, String name) {
    return Stream.concat(
        Stream.of(owner.getDeclaredFields()).filter(each -> each.getName().equals(name)),
        bases(owner).flatMap(base -> field(base, name).stream())).findFirst();
  }

  /** Whether the future that this instruction makes is waited for, before any other call. */
  private static boolean awaits(List<Instruction> code, int producer, boolean callerAwaits) {
    int at = ClassFile.consumer(code, producer);
    if (at < 0 || code.subList(producer + 1, at).stream().anyMatch(
        each -> each.kind() == Kind.CALL && !each.target().name().equals("requireNonNull"))) {
      return false;
    }
    Instruction use = code.get(at);
    if (use.kind() == Kind.CALL && Harmless.isChaining(use.target())) {
      return awaits(code, at, callerAwaits);
    }
    return use.kind() == Kind.RETURN ? callerAwaits : calls(use, "join|get") && use.pops() == 1;
  }

  private static boolean calls(Instruction call, String futureMethods) {
    return call.kind() == Kind.CALL && call.target().name().matches(futureMethods)
        && call.target().owner().matches("java.util.concurrent.(.*Future|CompletionStage)");
  }

  private void checkUnread(Class<?> owner, Visit visit) {
    Member method = visit.method();
    if (isApi(owner)) { // a wrapper calls the handler that it has captured, and that is read
      leavesWork |= owner.isInterface() && functions.isEmpty();
    } else if (Harmless.isSynchronous(owner, method)) {
      storesObjects |= FieldUse.changes(method) && !passesOnlyValues(method)
          && owner.getName().startsWith("java.util.");
    } else if (!isJdk(owner) || isFunction(owner)) {
      callUnknown(method);
    } else {
      leavesWork |= !(visit.awaited() && Harmless.endsWithItsFuture(method));
    }
  }

  private void callUnknown(Member method) {
    callsUnknown = true;
    leavesWork |= !passesOnlyValues(method);
  }

  private boolean passesOnlyValues(Member method) {
    MethodType signature = signature(method.descriptor());
    return Harmless.isValue(signature.returnType())
        && signature.parameterList().stream().allMatch(Harmless::isValue);
  }

  private static boolean isFunction(Class<?> type) {
    return type.isAnnotationPresent(FunctionalInterface.class);
  }

  private static boolean isApi(Class<?> type) {
    return type.getPackage() == Context.class.getPackage()
        && Modifier.isPublic(type.getModifiers());
  }

  private static boolean isFuture(Class<?> type) {
    return Future.class.isAssignableFrom(type) || CompletionStage.class.isAssignableFrom(type);
  }

  static boolean isJdk(Class<?> type) {
    ClassLoader loader = type.getClassLoader();
    return loader == null || loader == ClassLoader.getPlatformClassLoader() || type.isArray();
  }

  private boolean isApplication(Class<?> type) {
    return !isJdk(type) && !isApi(type) && organisation(type).equals(organisation(root));
  }

  /** Returns "com.example" for com.example.shop, and "shop" for shop.orders. */
  private static String organisation(Class<?> type) {
    String[] parts = type.getPackageName().split("\\.");
    return parts.length > 1 && parts[0].length() <= 3 ? parts[0] + "." + parts[1] : parts[0];
  }

  private MethodType signature(String descriptor) {
    return MethodType.fromMethodDescriptorString(descriptor, root.getClassLoader());
  }

  private Class<?> load(String name) throws ClassNotFoundException {
    return Class.forName(name, false, root.getClassLoader());
  }
}
