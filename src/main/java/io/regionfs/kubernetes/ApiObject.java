package io.regionfs.kubernetes;

import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** An object of the API, or a part of one. What is missing reads as empty. */
record ApiObject(@Nullable Object json) {
  ApiObject at(String... keys) {
    Object value = json;
    for (String key : keys) {
      value = value instanceof Map<?, ?> fields ? fields.get(key) : null;
    }
    return new ApiObject(value);
  }

  String text(String... keys) {
    return Objects.toString(at(keys).json, "");
  }

  Stream<ApiObject> list(String... keys) {
    return at(keys).json instanceof List<?> items
        ? items.stream().map(ApiObject::new)
        : Stream.empty();
  }

  /** A copy with another value at this place. */
  ApiObject with(Object value, String... keys) {
    if (keys.length == 0) {
      return new ApiObject(value);
    }
    Map<Object, @Nullable Object> copy = new LinkedHashMap<>();
    if (json instanceof Map<?, ?> fields) {
      copy.putAll(fields);
    }
    copy.put(keys[0], at(keys[0]).with(value, Arrays.copyOfRange(keys, 1, keys.length)).json);
    return new ApiObject(copy);
  }

  boolean exists() {
    return json != null;
  }

  boolean isBeingDeleted() {
    return at("metadata", "deletionTimestamp").exists();
  }

  /** For a pod. */
  boolean hasEnded() {
    return Set.of("Succeeded", "Failed").contains(text("status", "phase"));
  }

  String name() {
    return text("metadata", "name");
  }

  /** How events and dependents name this object. */
  ApiObject reference() {
    return new ApiObject(
        Map.of(
            "apiVersion",
            text("apiVersion"),
            "kind",
            text("kind"),
            "name",
            name(),
            "uid",
            text("metadata", "uid")));
  }
}
