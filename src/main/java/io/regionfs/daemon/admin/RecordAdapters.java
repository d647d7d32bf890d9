package io.regionfs.daemon.admin;

import com.google.gson.Gson;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.TypeAdapter;
import com.google.gson.TypeAdapterFactory;
import com.google.gson.reflect.TypeToken;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonWriter;
import io.regionfs.base.JsonTuple;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Extends Gson's mapping of records by {@link JsonTuple}, {@link Json.Sparse} and lists that are
 * missing.
 */
final class RecordAdapters implements TypeAdapterFactory {
  @Override
  public <T> @Nullable TypeAdapter<T> create(Gson gson, TypeToken<T> type) {
    RecordComponent[] components = type.getRawType().getRecordComponents();
    return components == null
        ? null
        : new Adapter<>(
                components, gson.getDelegateAdapter(this, type), gson.getAdapter(JsonElement.class))
            .nullSafe();
  }

  private static final class Adapter<T> extends TypeAdapter<T> {
    private final RecordComponent[] components;
    private final TypeAdapter<T> plain;
    private final TypeAdapter<JsonElement> trees;

    private Adapter(
        RecordComponent[] components, TypeAdapter<T> plain, TypeAdapter<JsonElement> trees) {
      this.components = components;
      this.plain = plain;
      this.trees = trees;
    }

    @Override
    public void write(JsonWriter out, T value) throws IOException {
      JsonObject fields = plain.toJsonTree(value).getAsJsonObject();
      JsonArray values = new JsonArray();
      JsonObject object = new JsonObject();
      for (RecordComponent component : components) {
        String name = component.getName();
        JsonElement field = fields.get(name);
        if (value instanceof JsonTuple) {
          values.add(field);
        } else if (!(value instanceof Json.Sparse sparse
            && sparse.omits(name, field.isJsonNull()))) {
          object.add(name, field);
        }
      }
      trees.write(out, value instanceof JsonTuple ? values : object);
    }

    @Override
    public T read(JsonReader in) throws IOException {
      JsonElement tree = trees.read(in);
      JsonObject fields = tree instanceof JsonArray values ? named(values) : tree.getAsJsonObject();
      for (RecordComponent component : components) {
        if (component.getType() == List.class && !fields.has(component.getName())) {
          fields.add(component.getName(), new JsonArray());
        }
      }
      return plain.fromJsonTree(fields);
    }

    private JsonObject named(JsonArray values) {
      JsonObject fields = new JsonObject();
      for (int i = 0; i < Math.min(components.length, values.size()); i++) {
        fields.add(components[i].getName(), values.get(i));
      }
      return fields;
    }
  }
}
