package io.regionfs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.testing.Rounds;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import javax.tools.ToolProvider;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The key-value store of docs/examples/library, used by programs of two hosts. */
class KeyValueStoreTest {
  private static final int KEYS = 60;
  private static final int COUNTERS = 5;

  private static Class<?> example = Object.class;

  private RegionFixture hosts;
  private Region[] regions;

  @SuppressWarnings("NullAway.Init") // set before each test
  KeyValueStoreTest() {}

  @BeforeAll
  static void compile(@TempDir Path compiled) throws Exception {
    int errors =
        ToolProvider.getSystemJavaCompiler()
            .run(
                null,
                null,
                null,
                "-proc:none",
                "-cp",
                System.getProperty("java.class.path"),
                "-d",
                compiled.toString(),
                "docs/examples/library/KeyValueStore.java");
    assertThat(errors).isZero();
    URL[] place = {compiled.toUri().toURL()};
    example = new URLClassLoader(place, Region.class.getClassLoader()).loadClass("KeyValueStore");
  }

  @BeforeEach
  @SuppressWarnings("MustBeClosedChecker") // closed in stop()
  void start() throws Exception {
    hosts = new RegionFixture(AtomicCapability.DEVICE);
    regions = new Region[] {hosts.open(0), hosts.open(1)};
    example
        .getMethod("create", Region.class, long.class, int.class, int.class)
        .invoke(null, regions[0], KEYS, 16, 32);
  }

  @AfterEach
  void stop() {
    regions[0].close();
    regions[1].close();
    hosts.close();
  }

  /** A store of the example, with text for keys and values. */
  private record Store(Object store) implements AutoCloseable {
    static Store of(Region region) throws Exception {
      return new Store(example.getConstructor(Region.class).newInstance(region));
    }

    @Nullable String get(String key) throws Exception {
      Object value = example.getMethod("get", byte[].class).invoke(store, (Object) bytes(key));
      return value == null ? null : text((byte[]) value);
    }

    void put(String key, String value) throws Exception {
      example.getMethod("put", byte[].class, byte[].class).invoke(store, bytes(key), bytes(value));
    }

    void remove(String key) throws Exception {
      example.getMethod("remove", byte[].class).invoke(store, (Object) bytes(key));
    }

    /** All keys, each as often as it is there. */
    List<String> keys() throws Exception {
      List<String> keys = new ArrayList<>();
      BiConsumer<byte[], byte[]> add = (key, value) -> keys.add(text(key));
      example.getMethod("forEach", BiConsumer.class).invoke(store, add);
      return keys;
    }

    @Override
    public void close() throws ReflectiveOperationException {
      example.getMethod("close").invoke(store);
    }

    private static byte[] bytes(String text) {
      return text.getBytes(StandardCharsets.UTF_8);
    }

    private static String text(byte[] bytes) {
      return new String(bytes, StandardCharsets.UTF_8);
    }
  }

  @Test
  void behavesAsAMap() throws Exception {
    Random random = new Random(18);
    Map<String, String> expected = new HashMap<>();
    try (Store one = Store.of(regions[0]);
        Store other = Store.of(regions[1])) {
      for (int i = 0; i < Rounds.of(1_500, 3_000); i++) {
        Store store = random.nextBoolean() ? one : other;
        String key = "key" + random.nextInt(KEYS);
        switch (random.nextInt(4)) {
          case 0 -> {
            store.remove(key);
            expected.remove(key);
          }
          case 1, 2 -> {
            String value = "v".repeat(random.nextInt(25)) + i;
            store.put(key, value);
            expected.put(key, value);
          }
          default -> assertThat(store.get(key)).as(key).isEqualTo(expected.get(key));
        }
      }
      assertThat(other.keys()).containsExactlyInAnyOrderElementsOf(expected.keySet());
    }
  }

  /** Writers of both hosts count; no reader ever finds a number gone, torn or lower than before. */
  @Test
  void readersSeeWholeValuesInOrder() throws Exception {
    AtomicBoolean done = new AtomicBoolean();
    ExecutorService threads = Executors.newCachedThreadPool();
    List<Future<?>> writers = new ArrayList<>();
    List<Future<?>> readers = new ArrayList<>();
    try {
      for (int i = 0; i < 2; i++) {
        Region region = regions[i];
        String name = "of" + i + "-";
        writers.add(threads.submit(() -> count(region, name)));
        readers.add(threads.submit(() -> follow(region, done)));
      }
      for (Future<?> writer : writers) {
        writer.get();
      }
      done.set(true);
      for (Future<?> reader : readers) {
        reader.get();
      }
    } finally {
      done.set(true);
      threads.shutdownNow();
    }
    try (Store store = Store.of(regions[0])) {
      assertThat(store.keys()).doesNotHaveDuplicates().hasSize(2 * COUNTERS + 1);
    }
  }

  private static @Nullable Void count(Region region, String name) throws Exception {
    try (Store store = Store.of(region)) {
      for (int i = 1; i <= Rounds.of(100, 300); i++) {
        for (int counter = 0; counter < COUNTERS; counter++) {
          store.put(name + counter, "0".repeat(i % 20) + i);
        }
        store.put("both", name);
      }
    }
    return null;
  }

  private static @Nullable Void follow(Region region, AtomicBoolean done) throws Exception {
    Map<String, Integer> last = new HashMap<>();
    try (Store store = Store.of(region)) {
      while (!done.get()) {
        for (int counter = 0; counter < 2 * COUNTERS; counter++) {
          String key = "of" + counter % 2 + "-" + counter / 2;
          String value = store.get(key);
          int number = value == null ? 0 : Integer.parseInt(value);
          assertThat(number).as(key).isGreaterThanOrEqualTo(last.getOrDefault(key, 0));
          last.put(key, number);
        }
      }
    }
    return null;
  }
}
