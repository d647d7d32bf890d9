package io.regionfs.daemon.admin;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.Strictness;
import com.google.gson.ToNumberPolicy;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes JSON, for the status and the control protocol. It uses records, maps, lists,
 * strings, longs, doubles, booleans and null.
 */
public final class Json {
  private static final Gson GSON =
      new GsonBuilder()
          .serializeNulls()
          .disableHtmlEscaping()
          .setStrictness(Strictness.STRICT)
          .setObjectToNumberStrategy(ToNumberPolicy.LONG_OR_DOUBLE)
          .registerTypeAdapterFactory(new RecordAdapters())
          .create();

  /** A record that is written without some components; by default those that are null. */
  public interface Sparse {
    default boolean omits(String field, boolean isNull) {
      return isNull;
    }
  }

  private Json() {}

  /**
   * Converts between records and the maps of {@link #parseObject}. A field that a record does not
   * know is ignored. A missing one is 0, false, an empty list, or null.
   *
   * @throws IllegalArgumentException if a field has another type
   */
  public static <T> T convert(Object value, Class<T> type) {
    try {
      return GSON.fromJson(GSON.toJsonTree(value), type);
    } catch (JsonParseException | IllegalStateException e) {
      throw new IllegalArgumentException("unexpected JSON: " + e.getMessage(), e);
    }
  }

  /** Writes the fields of several objects as one object, in one line. */
  static String writeMerged(Object... objects) {
    JsonObject all = new JsonObject();
    for (Object one : objects) {
      all.asMap().putAll(GSON.toJsonTree(one).getAsJsonObject().asMap());
    }
    return GSON.toJson(all);
  }

  /** Writes the value in one line. */
  public static String write(@Nullable Object value) {
    return GSON.toJson(value);
  }

  /**
   * @throws IllegalArgumentException if the text is not a JSON object
   */
  @SuppressWarnings("unchecked") // the keys of a parsed object are strings
  public static Map<String, @Nullable Object> parseObject(String text) {
    try {
      if (GSON.fromJson(text, Object.class) instanceof Map<?, ?> object) {
        return (Map<String, @Nullable Object>) object;
      }
    } catch (JsonParseException e) {
      throw new IllegalArgumentException("not JSON: " + e.getMessage(), e);
    }
    throw new IllegalArgumentException("not JSON: one object expected");
  }
}
