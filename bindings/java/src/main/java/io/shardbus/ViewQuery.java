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
  final long limit;

  private ViewQuery(String type, Map<String, Object> request, long limit) {
    this.type = type;
    this.request = request;
    this.limit = limit;
  }

  /** Returns the query for all views of a type. */
  public static ViewQuery of(String type) {
    Checks.text("the entity type", type, 1, Wire.TYPE_BYTES);
    return new ViewQuery(type, Map.of("type", type), Long.MAX_VALUE);
  }

  /**
   * Returns a query with one more condition. The field {@code a.b} is nested. The operator is one
   * of {@code = != < <= > >= in contains starts_with}. The value is a scalar, such as a number,
   * string or Instant, or for {@code in} a collection of them.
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

  /** Returns a query that ends after this many rows, and asks for no larger pages. */
  public ViewQuery limit(int rows) {
    return new ViewQuery(type, request, Checks.range("limit", rows, 1, Integer.MAX_VALUE));
  }

  /** Returns the request for the first page. */
  Map<String, Object> firstRequest() {
    long size = ((Number) request.getOrDefault("limit", 1000)).longValue();
    return limit < size ? with("limit", limit).request : request;
  }

  private ViewQuery with(String key, Object value) {
    Map<String, Object> changed = new HashMap<>(request);
    changed.put(key, value);
    return new ViewQuery(type, changed, limit);
  }
}
