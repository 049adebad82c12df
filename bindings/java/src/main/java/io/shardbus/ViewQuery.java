package io.shardbus;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Selects and sorts the views of a type, for {@link Client#query}. Immutable. */
public final class ViewQuery {
  final String type;
  final Map<String, Object> request;

  private ViewQuery(String type, Map<String, Object> request) {
    this.type = type;
    this.request = request;
  }

  /** Returns the query for all views of a type. */
  public static ViewQuery of(String type) {
    Checks.text("the entity type", type, 1, Wire.TYPE_BYTES);
    return new ViewQuery(type, Map.of("type", type));
  }

  /**
   * Returns a query with one more condition. The field {@code a.b} is nested. The operator is one
   * of {@code = != < <= > >=}, and the value is a scalar, such as a number, string or Instant.
   */
  public ViewQuery where(String field, String operator, Object value) {
    List<Object> all = new ArrayList<>((List<?>) request.getOrDefault("where", List.of()));
    all.add(Arrays.asList(Objects.requireNonNull(field), Objects.requireNonNull(operator), value));
    return with("where", all);
  }

  /** Returns a query that sorts by this field. */
  public ViewQuery orderBy(String field) {
    return with("order_by", Objects.requireNonNull(field));
  }

  /** Returns a query that sorts from the highest value down. */
  public ViewQuery descending() {
    return with("descending", true);
  }

  /** Returns a query that fetches at most this many rows at once, from 1 to 1,000. */
  public ViewQuery pageSize(int rows) {
    return with("limit", Checks.range("pageSize", rows, 1, 1000));
  }

  private ViewQuery with(String key, Object value) {
    Map<String, Object> changed = new HashMap<>(request);
    changed.put(key, value);
    return new ViewQuery(type, changed);
  }
}
