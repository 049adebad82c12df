package io.shardbus;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandleProxies;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Catches SIGTERM and SIGINT for as long as anybody listens, and then restores their handlers.
 * A shutdown hook would not do: it can set the exit code only by cutting the other hooks short.
 */
final class Signals {
  private static final Set<Runnable> LISTENERS = new HashSet<>();
  private static final Map<String, Object> REPLACED = new HashMap<>();

  private Signals() {}

  /** The listener must not block. */
  static synchronized void add(Runnable listener) {
    for (String name : List.of("TERM", "INT")) {
      REPLACED.computeIfAbsent(name, absent -> install(name, null));
    }
    LISTENERS.add(listener);
  }

  static synchronized void remove(Runnable listener) {
    if (LISTENERS.remove(listener) && LISTENERS.isEmpty()) {
      REPLACED.forEach(Signals::install);
      REPLACED.clear();
    }
  }

  private static synchronized void caught(Object signal) {
    LISTENERS.forEach(Runnable::run);
  }

  /** Installs the handler, or ours for null, and returns the former. javac warns of direct use. */
  private static Object install(String name, Object handler) {
    try {
      Class<?> signal = Class.forName("sun.misc.Signal");
      Class<?> handlers = Class.forName("sun.misc.SignalHandler");
      MethodHandle ours = MethodHandles.lookup()
          .findStatic(Signals.class, "caught", MethodType.methodType(void.class, Object.class));
      return signal.getMethod("handle", signal, handlers).invoke(null,
          signal.getConstructor(String.class).newInstance(name),
          handler == null ? MethodHandleProxies.asInterfaceInstance(handlers, ours) : handler);
    } catch (ReflectiveOperationException e) {
      throw new ShardbusException(ErrorCode.CONFIG_MISMATCH, "this JVM cannot catch SIG" + name
          + "; start it with the module jdk.unsupported and without -Xrs, or use run()", e);
    }
  }
}
