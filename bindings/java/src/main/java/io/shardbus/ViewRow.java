package io.shardbus;

/** The view of one entity, as found by {@link Client#query}. */
public record ViewRow<V>(EntityAddress entity, V view) {
  /** Returns the entity's id, read as UTF-8. */
  public String id() {
    return entity.id();
  }
}
