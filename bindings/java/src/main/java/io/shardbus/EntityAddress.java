package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;

/** The type and id of an entity, such as the sender of a message. Immutable. */
public final class EntityAddress {
  private final String type;
  private final byte[] id;

  EntityAddress(String type, byte[] id) {
    this.type = type;
    this.id = id;
  }

  /** Returns the name of the entity's type. */
  public String type() {
    return type;
  }

  /** Returns the entity's id, read as UTF-8. */
  public String id() {
    return new String(id, UTF_8);
  }

  /** Returns the entity's exact id. */
  public byte[] idBytes() {
    return id.clone();
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof EntityAddress that && type.equals(that.type)
        && Arrays.equals(id, that.id);
  }

  @Override
  public int hashCode() {
    return 31 * type.hashCode() + Arrays.hashCode(id);
  }

  @Override
  public String toString() {
    return type + "/" + id();
  }
}
