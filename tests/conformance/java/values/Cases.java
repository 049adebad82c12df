package io.shardbus;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Runs the public static methods of the named classes for java_values_test.py, and prints the
 * failure of each as JSON. JUnit would need a Maven run, which costs more than all the cases.
 */
final class Cases {
  public static void main(String[] classes) throws Exception {
    Map<String, String> failures = new TreeMap<>();
    for (String name : classes) {
      for (Method method : Class.forName("io.shardbus." + name).getDeclaredMethods()) {
        if (Modifier.isPublic(method.getModifiers())) {
          StringWriter trace = new StringWriter();
          try {
            method.invoke(null);
          } catch (InvocationTargetException e) {
            e.getCause().printStackTrace(new PrintWriter(trace));
          }
          failures.put(method.getName(), trace.toString());
        }
      }
    }
    new ObjectMapper().writeValue(System.out, failures);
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
