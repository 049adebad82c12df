package io.shardbus;

import io.shardbus.ClassFile.Instruction;
import io.shardbus.ClassFile.Kind;
import io.shardbus.ClassFile.Member;
import java.lang.StackWalker.StackFrame;
import java.lang.System.Logger.Level;
import java.lang.invoke.MethodType;
import java.lang.reflect.Modifier;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.Timer;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.stream.Stream;

/**
 * Reads from a callback's bytecode whether it may leave work running, because the JVM cannot say
 * which code gave a task to an executor. It follows calls within the application's packages, and
 * judges other calls by their signatures. Code that cannot be read counts as leaving work.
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

  private static final Set<Class<?>> NO_CALLBACKS =
      Set.of(Iterable.class, Comparable.class, AutoCloseable.class, EntityType.Handler.class,
          EntityType.Action.class);
  // Their result completes only after their source and their function have.
  private static final String CHAINING = "(then(Apply|Accept|Run|Compose)|handle|whenComplete"
      + "|exceptionally(Compose)?)(Async)?|toCompletableFuture";

  boolean leavesWork;
  boolean rejects;
  private final Class<?> root;
  private final Set<Object> functions = new HashSet<>();
  private final Set<Visit> seen = new HashSet<>();
  private final Deque<Visit> due = new ArrayDeque<>();

  CodeScan(Callback callback) {
    root = callback.function().getClass();
    try {
      addFunction(callback.function(), root.isHidden() ? writtenAt(callback.caller()) : null);
      while (!due.isEmpty() && !leavesWork) {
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
          && (at < 2 || code.get(at - 2).kind() != Kind.JUMP)) { // as in a conditional expression
        return code.get(at - 1).target();
      }
    }
    return null;
  }

  private void addFunction(Object function, Member body) throws ReflectiveOperationException {
    Class<?> type = function.getClass();
    boolean awaited = function instanceof EntityType.Handler;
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
          && (inner.getClass().isHidden() || inner instanceof EntityType.Handler)
          && functions.add(inner)) {
        addFunction(inner, null);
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

  private void read(Visit visit) throws ClassNotFoundException {
    Member method = visit.method();
    Class<?> owner = load(method.owner());
    rejects |= RejectedException.class.isAssignableFrom(owner) || owner == EntityRef.class;
    if (owner.getPackage() == Context.class.getPackage()
        && Modifier.isPublic(owner.getModifiers())) {
      return;
    }
    if (!isApplication(owner)) {
      leavesWork |= !visit.awaited() && handsOver(owner, method);
      return;
    }
    if (owner.isAnonymousClass()) {
      addMethods(owner, false);
    }
    for (Class<?> kind : owner.isSealed()
        ? owner.getPermittedSubclasses() : owner.getNestMembers()) {
      if (owner.isAssignableFrom(kind) && !method.name().equals("<init>")) { // overrides
        add(new Member(kind.getName(), method.name(), method.descriptor()), visit.awaited());
      }
    }
    List<Instruction> code = ClassFile.of(owner).methods.get(method.name() + method.descriptor());
    if (code == null) {
      leavesWork |= Modifier.isAbstract(owner.getModifiers()) && !owner.isSealed()
          && !visit.awaited() && handsOver(owner, method);
      Stream.concat(Stream.ofNullable(owner.getSuperclass()), Stream.of(owner.getInterfaces()))
          .forEach(base ->
              add(new Member(base.getName(), method.name(), method.descriptor()), visit.awaited()));
      return;
    }
    for (int at = 0; at < code.size(); at++) {
      Instruction each = code.get(at);
      if (each.kind() == Kind.CALL) {
        // The worker waits for a returned CompletionStage, but not for a plain Future.
        Class<?> result = signature(each.target()).returnType();
        boolean stage = result == Object.class || CompletionStage.class.isAssignableFrom(result);
        add(each.target(),
            (stage || isFuture(result)) && awaits(code, at + 1, stage && visit.awaited()));
      } else if (each.kind() == Kind.LAMBDA) {
        add(each.target(), calls(code.get(at + 1), "thenCompose(Async)?")
            && awaits(code, at + 1, visit.awaited()));
      }
    }
  }

  /** Whether the instructions from here on wait for the future that precedes them. */
  private static boolean awaits(List<Instruction> code, int from, boolean callerAwaits) {
    int at = from;
    while (code.get(at).kind() == Kind.LAMBDA || calls(code.get(at), CHAINING)) {
      at++;
    }
    Instruction next = code.get(at);
    return next.kind() == Kind.RETURN ? callerAwaits
        : calls(next, "join|get") && next.target().descriptor().startsWith("()");
  }

  private static boolean calls(Instruction call, String futureMethods) {
    return call.kind() == Kind.CALL && call.target().name().matches(futureMethods)
        && call.target().owner().matches("java.util.concurrent.(.*Future|CompletionStage)");
  }

  /** Whether a method whose code is not read may let other code run after it has returned. */
  private boolean handsOver(Class<?> owner, Member method) {
    MethodType signature = signature(method);
    boolean takesCode = signature.parameterList().stream().anyMatch(CodeScan::isCallback);
    if (!isJdk(owner)) {
      return takesCode || isFuture(signature.returnType());
    }
    String name = method.name();
    return takesCode && (isFuture(owner) || isFuture(signature.returnType())
            || Executor.class.isAssignableFrom(owner))
        || owner.getName().startsWith("java.lang.Thread") && name.startsWith("start")
        || owner == Timer.class && name.startsWith("schedule")
        || BlockingQueue.class.isAssignableFrom(owner) && name.matches("(add|offer|put).*")
        || name.matches("fork|submit|invokeAny|subscribe|parallel|parallelStream")
        || name.equals("invokeAll") && signature.parameterCount() > 1
        || method.descriptor().contains("/CompletionHandler;");
  }

  private static boolean isCallback(Class<?> type) {
    return type.isInterface() && !type.isSealed() && !NO_CALLBACKS.contains(type)
        && (type.getName().matches(".*(Callback|Listener|Observer|Subscriber)")
            || Arrays.stream(type.getMethods())
                .filter(method -> Modifier.isAbstract(method.getModifiers())).count() == 1);
  }

  private static boolean isFuture(Class<?> type) {
    return Future.class.isAssignableFrom(type) || CompletionStage.class.isAssignableFrom(type);
  }

  static boolean isJdk(Class<?> type) {
    ClassLoader loader = type.getClassLoader();
    return loader == null || loader == ClassLoader.getPlatformClassLoader() || type.isArray();
  }

  private boolean isApplication(Class<?> type) {
    return !isJdk(type) && organisation(type).equals(organisation(root));
  }

  /** Returns "com.example" for com.example.shop, and "shop" for shop.orders. */
  private static String organisation(Class<?> type) {
    String[] parts = type.getPackageName().split("\\.");
    return parts.length > 1 && parts[0].length() <= 3 ? parts[0] + "." + parts[1] : parts[0];
  }

  private MethodType signature(Member method) {
    return MethodType.fromMethodDescriptorString(method.descriptor(), root.getClassLoader());
  }

  private Class<?> load(String name) throws ClassNotFoundException {
    return Class.forName(name, false, root.getClassLoader());
  }
}
