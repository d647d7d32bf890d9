package io.regionfs.testing.cluster;

import java.util.List;
import java.util.Map;

/** Reads the output of {@code --json} as a script does: by the names of its fields. */
public final class JsonFields {
  private JsonFields() {}

  public static Map<?, ?> map(Map<?, ?> from, String key) {
    return from.get(key) instanceof Map<?, ?> map ? map : Map.of();
  }

  /** 0 if there is none. */
  static long number(Map<?, ?> from, String key) {
    return from.get(key) instanceof Long number ? number : 0;
  }

  public static List<?> list(Map<?, ?> from, String key) {
    return from.get(key) instanceof List<?> list ? list : List.of();
  }
}
