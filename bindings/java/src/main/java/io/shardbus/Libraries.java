package io.shardbus;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.core.StreamWriteConstraints;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.cfg.CacheProvider;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import org.msgpack.core.MessagePack;
import org.zeromq.ZMQ;

/**
 * Names a dependency that the application's build has left out or pinned to too old a version,
 * before a call can end in a linkage error. This class must load without any of them.
 */
final class Libraries {
  private interface Use {
    Object link() throws IOException;
  }

  private static final String JACKSON = " of Jackson 2.16 or later (under Spring Boot 3.2 or older,"
      + " set the property jackson-bom.version to 2.20.0)";
  private static final String MODULES = "; module-info.java needs \""
      + "requires com.fasterxml.jackson.databind; requires com.fasterxml.jackson.datatype.jdk8; "
      + "requires org.zeromq.jeromq;\"";

  private static volatile boolean found;

  private Libraries() {}

  static void require() {
    if (found) {
      return;
    }
    need("jeromq", () -> ZMQ.class);
    need("msgpack-core", () -> MessagePack.class);
    // These three classes are new in 2.16.
    need("jackson-core" + JACKSON, () -> StreamWriteConstraints.class);
    need("jackson-annotations" + JACKSON, () -> JsonTypeInfo.Value.class);
    need("jackson-databind" + JACKSON, () -> CacheProvider.class);
    need("jackson-datatype-jdk8", () -> Jdk8Module.class);
    need("the same version of all parts of Jackson", () -> new ObjectMapper());
    need("jackson-dataformat-msgpack 0.9.12",
        () -> Generator.nested(new ObjectMapper(), OutputStream.nullOutputStream()));
    found = true;
  }

  /** Returns what to declare if an application's module hides this class's fields, or null. */
  static String missingOpens(Class<?> type) {
    return CodeScan.isJdk(type)
        || type.getModule().isOpen(type.getPackageName(), Libraries.class.getModule()) ? null
        : "add \"opens " + type.getPackageName() + ";\" to " + type.getModule();
  }

  private static void need(String library, Use use) {
    try {
      use.link();
    } catch (LinkageError e) {
      throw new ShardbusException(ErrorCode.CONFIG_MISMATCH,
          "a library is missing or too old; shardbus needs " + library
              + (Libraries.class.getModule().isNamed() ? MODULES : ""), e);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
