package io.shardbus;

import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.Collection;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Lists the calls and types through which no other thread can come to change an entity. Whatever
 * is not listed counts as harmful, so an omission costs time but no data.
 */
final class Harmless {
  private static final String TOOLS = "java.lang.System.Logger.*|java.util.logging.*|org.slf4j.*"
      + "|org.apache.(logging.log4j|commons.logging).*|com.fasterxml.jackson.*|org.msgpack.*";
  // These match "class#method".
  private static final Pattern SYNCHRONOUS = Pattern.compile(TOOLS
      + "|java.(math|time|text|io|sql|security|nio.charset|nio.file|util.(stream|regex|zip))\\..*"
      + "|java.(nio|net|util.random|util.concurrent.atomic).[\\w$]+#.*"
      + "|java.util.(?!Timer|Observ|ServiceLoader)[\\w$]+#.*"
      + "|java.lang.(String\\w*|Char\\w+|Boolean|Byte|Short|Integer|Long|Float|Double|Number"
      + "|(Strict)?Math|Enum|Record|Iterable|Comparable|System|IO|Object)#.*"
      + "|java.lang.Class#(get|is|cast|desired).*|java.lang.Runtime#(?!addShutdownHook).*"
      + "|java.lang.Thread#(sleep|currentThread|interrupted|isInterrupted|getName|onSpinWait)"
      + "|java.util.concurrent.(Concurrent|CopyOnWrite|TimeUnit|ThreadLocalRandom).*"
      + "|java.util.concurrent.(locks.[\\w$]*Lock#.*|CountDownLatch#(<init>|await|getCount))"
      + "|java.util.concurrent.(Completable)?Future#(<init>|join|get|getNow|is.*|allOf"
      + "|(completed|failed)(Future|Stage))");
  private static final Pattern WAKES_THREADS =
      Pattern.compile(".*#(parallel|notify|mapConcurrent).*|java.util.stream.StreamSupport#.*");
  // Their result completes only after their source and their function have.
  private static final Pattern CHAINING = Pattern.compile(
      "java.util.concurrent.(CompletableFuture|CompletionStage)#((then(Apply|Accept|Run|Compose)"
      + "|handle|whenComplete|exceptionally(Compose)?)(Async)?|toCompletableFuture)");
  private static final Pattern ONE_TASK = Pattern.compile(
      "java.util.concurrent.(CompletableFuture#(supply|run)Async|\\w*(Executor|Pool)\\w*#submit)");
  private static final Pattern VALUES = Pattern.compile("java.(math|time)\\..*|java.util.UUID"
      + "|java.lang.(String|Character|Boolean|Byte|Short|Integer|Long|Float|Double|Void|Class)");
  private static final Set<Class<?>> WITHOUT_DATA = Set.of(CountDownLatch.class,
      AtomicInteger.class, AtomicLong.class, AtomicBoolean.class, EntityRef.class);

  private Harmless() {}

  /** Whether the method has ended all its work, and any function given to it, when it returns. */
  static boolean isSynchronous(Class<?> owner, ClassFile.Member method) {
    return owner.isArray() || Throwable.class.isAssignableFrom(owner)
        || matches(SYNCHRONOUS, method) && !matches(WAKES_THREADS, method);
  }

  /** Whether the future that the method returns completes only after the work that it starts. */
  static boolean endsWithItsFuture(ClassFile.Member method) {
    return isChaining(method) || matches(ONE_TASK, method);
  }

  static boolean isChaining(ClassFile.Member method) {
    return matches(CHAINING, method);
  }

  private static boolean matches(Pattern pattern, ClassFile.Member method) {
    return pattern.matcher(method.owner() + "#" + method.name()).matches();
  }

  /** Whether an object of this type can neither change nor refer to one that can. */
  static boolean isValue(Type type) {
    return isValue(type, new HashSet<>());
  }

  private static boolean isValue(Type type, Set<Type> seen) {
    if (type instanceof ParameterizedType generic) {
      return generic.getRawType() == Optional.class
          && isValue(generic.getActualTypeArguments()[0], seen);
    }
    if (!(type instanceof Class<?> raw)) {
      return false;
    }
    if (CodeScan.isJdk(raw)) {
      return raw.isPrimitive() || raw.isEnum() || VALUES.matcher(raw.getName()).matches();
    }
    return !seen.add(raw) || (raw.isInterface() && raw.isSealed()
        ? Stream.of(raw.getPermittedSubclasses()).allMatch(each -> isValue(each, seen))
        : (raw.isEnum() || raw.isRecord()) && hasOnlyFinal(raw, field -> isValue(field, seen)));
  }

  /**
   * Whether an entity cannot be left in a shared object of this type, other than by passing it to
   * code that is not read.
   */
  static boolean isSafeToShare(Type type, Predicate<Class<?>> isRead) {
    return isSafeToShare(type, isRead, new HashSet<>());
  }

  private static boolean isSafeToShare(Type type, Predicate<Class<?>> isRead, Set<Type> seen) {
    if (type instanceof ParameterizedType generic) {
      return Stream.of(generic.getActualTypeArguments()).allMatch(Harmless::isSafeItem);
    }
    if (!(type instanceof Class<?> raw)) {
      return false;
    }
    if (raw.isArray()) {
      return isSafeItem(raw.getComponentType());
    }
    if (isValue(raw) || !seen.add(raw)) {
      return true;
    }
    if (raw == Object.class || raw.getTypeParameters().length > 0
        || Collection.class.isAssignableFrom(raw) || Map.class.isAssignableFrom(raw)) {
      return false;
    }
    return !isRead.test(raw) || raw.isInterface() && !raw.isSealed()
        || Modifier.isFinal(raw.getModifiers())
            && hasOnlyFinal(raw, field -> isSafeToShare(field, isRead, seen));
  }

  private static boolean isSafeItem(Type type) {
    return WITHOUT_DATA.contains(type) || isValue(type);
  }

  private static boolean hasOnlyFinal(Class<?> type, Predicate<Type> allowed) {
    return (type.isEnum() || type.isRecord() || type.getSuperclass() == Object.class)
        && Stream.of(type.getDeclaredFields())
            .filter(field -> !Modifier.isStatic(field.getModifiers())).allMatch(field ->
                Modifier.isFinal(field.getModifiers()) && allowed.test(field.getGenericType()));
  }
}
