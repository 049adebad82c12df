package io.shardbus;

import com.fasterxml.jackson.databind.exc.InvalidDefinitionException;
import java.lang.reflect.Modifier;
import java.util.Arrays;

/** Recognises Kotlin's classes without depending on its library. */
final class Kotlin {
  private Kotlin() {}

  static boolean compiled(Class<?> type) {
    return Arrays.stream(type.getDeclaredAnnotations())
        .anyMatch(each -> each.annotationType().getName().equals("kotlin.Metadata"));
  }

  /** Returns what Jackson needs to construct a Kotlin class, or nothing for any other error. */
  static String advice(Throwable error) {
    if (!(error instanceof InvalidDefinitionException invalid) || invalid.getType() == null
        || !compiled(invalid.getType().getRawClass())
        || !invalid.getOriginalMessage().startsWith("Cannot construct")) {
      return "";
    }
    return Modifier.isAbstract(invalid.getType().getRawClass().getModifiers())
        ? " (make the Kotlin type sealed, and compile it with jvmTarget 17 or later)"
        : " (register jackson-module-kotlin in Options.mapper, or give each parameter a default)";
  }
}
