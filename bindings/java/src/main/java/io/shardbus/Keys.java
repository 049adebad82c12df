package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** CURVE keys from ZeroMQ certificates, as Z85 text. Not a record, which would print the secret. */
final class Keys {
  private static final Pattern ENTRY = Pattern.compile(
      "(?m)^\\s*(public|secret)-key\\s*=\\s*[\"']?([\\p{Alnum}.:+=^!/*?&<>()\\[\\]{}@%$#-]{40})"
          + "(?:[\"'\\s]|$)");

  final String publicKey;
  final String secretKey;
  private final Path servers;

  /** Throws INVALID_ARGUMENT unless all files are usable. */
  Keys(Path client, Path servers) {
    this.publicKey = read(client, "public");
    this.secretKey = read(client, "secret");
    this.servers = servers;
    serverKeys();
  }

  /** Reads the files each time, so that a running process follows a key rotation. */
  List<String> serverKeys() {
    if (!Files.isDirectory(servers)) {
      return List.of(readServerKey(servers));
    }
    try (Stream<Path> files = Files.list(servers)) {
      List<String> keys = files.filter(file -> file.toString().endsWith(".key")).sorted()
          .map(Keys::readServerKey).distinct().toList();
      Checks.require(!keys.isEmpty(), servers + " has no *.key file; add the nodes' certificate");
      return keys;
    } catch (IOException | UncheckedIOException e) {
      throw Checks.invalid("cannot list " + servers + ": " + e);
    }
  }

  private static String readServerKey(Path file) {
    Checks.require(find(file, "secret") == null,
        file + " is a secret certificate; give the node's public .key file");
    return read(file, "public");
  }

  private static String read(Path file, String kind) {
    String key = find(file, kind);
    Checks.require(key != null, file + " has no valid " + kind + "-key; use a "
        + (kind.equals("secret") ? ".key_secret" : ".key") + " file from `shardbusctl keygen`");
    return key;
  }

  private static String find(Path file, String kind) {
    try (InputStream in = Files.newInputStream(file)) {
      Matcher entry = ENTRY.matcher(new String(in.readNBytes(1 << 16), UTF_8));
      while (entry.find()) {
        if (entry.group(1).equals(kind)) {
          return entry.group(2);
        }
      }
    } catch (IOException e) {
      throw Checks.invalid("cannot read the certificate " + file + ": " + e);
    }
    return null;
  }
}
