package io.shardbus;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/**
 * Runs the public static methods of the named classes for java_values_test.py, and prints the
 * failure of each as JSON. JUnit would need a Maven run, which costs more than all the cases.
 */
final class Cases {
  private static final int HUNG_SECONDS = 120;

  public static void main(String[] classes) throws Exception {
    Map<String, String> failures = new TreeMap<>();
    for (String name : classes) {
      for (Method method : Class.forName("io.shardbus." + name).getDeclaredMethods()) {
        if (Modifier.isPublic(method.getModifiers())) {
          failures.put(method.getName(), failureOf(method));
        }
      }
    }
    new ObjectMapper().writeValue(System.out, failures);
    System.exit(0); // a case that hangs may have left threads behind
  }

  /** A case that hangs fails alone, with the stack of every thread. */
  private static String failureOf(Method method) throws InterruptedException {
    FutureTask<Object> task = new FutureTask<>(() -> method.invoke(null));
    new Thread(task, method.getName()).start();
    StringWriter trace = new StringWriter();
    try {
      task.get(HUNG_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      e.getCause().printStackTrace(new PrintWriter(trace));
    } catch (TimeoutException e) {
      Thread.getAllStackTraces().forEach((thread, stack) ->
          trace.append(thread.getName() + " " + Arrays.toString(stack) + "\n"));
    }
    return trace.toString();
  }

  static void equal(Object expected, Object actual) {
    if (!Objects.deepEquals(expected, actual)) {
      throw new AssertionError("expected " + expected + ", but got " + actual);
    }
  }

  static void contains(String part, String text) {
    if (!text.contains(part)) {
      throw new AssertionError("expected " + part + " in " + text);
    }
  }

  static void refused(String text, Supplier<?> attempt) {
    try {
      throw new AssertionError("expected a refusal with " + text + ", but got " + attempt.get());
    } catch (ShardbusException e) {
      if (!e.getMessage().contains(text)) {
        throw new AssertionError("the refusal lacks " + text, e);
      }
    }
  }
}
