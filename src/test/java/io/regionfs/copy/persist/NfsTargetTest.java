package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.RawNames;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** The contract of a target that one client of NFS changes and another one reads. */
@EnabledIfSystemProperty(
    named = "regionfs.nfs",
    matches = ".+",
    disabledReason = "scripts/test --nfs runs it")
class NfsTargetTest extends PersistTargetContract {
  private final String name = TargetKeys.random();
  private final PersistTarget first = new DirectoryTarget(on("first", name));
  private final PersistTarget second = new DirectoryTarget(on("second", name));

  private static Path on(String mount, String name) {
    return Path.of(System.getProperty("regionfs.nfs"), mount, name);
  }

  @Override
  PersistTarget newTarget() {
    return new TwoClients(first, second);
  }

  @Test
  void aKeyThatWasMissingIsFoundAsSoonAsItExists() throws IOException {
    for (String key : List.of("plans/a", "plans/b", "manifests/a")) {
      assertThat(second.read(key)).isEmpty();
      first.create(key, new byte[1]);
      assertThat(second.read(key)).isPresent();
    }
  }

  @Test
  void aWriterOnAnotherHostIsNotTakenForDead() throws Exception {
    try (Claim running = new Claim(first, tree, Claim.PATIENCE);
        Claim newcomer = new Claim(second, top, Claim.PATIENCE)) {
      running.announce();
      running.hold();
      assertThat(first.list(TargetKeys.PLANS)).as("which the client now caches").hasSize(1);
      assertThatThrownBy(() -> newcomer.requireFree(any -> {})).hasMessageContaining("another job");
    }
  }

  @Test
  void checkpointsAreImportedFromAFilesystemWithoutAttributes() throws IOException {
    tree = Files.createDirectory(on("first", name + "-old"));
    int directory = AtSyscalls.openDirectory(RawNames.of(tree));
    assertThat(AtSyscalls.lacksXattr(directory, "user.any")).isTrue();
    for (int size : List.of(LARGE, 2 * LARGE)) {
      write("step/shard", size);
      persist();
      assertRestorable();
    }
    tree = Files.createDirectory(on("first", name + "-other"));
    write("shard", 10);
    assertThatThrownBy(this::persist).hasMessageContaining("neither written nor loaded");
  }

  private record TwoClients(PersistTarget writer, PersistTarget reader) implements PersistTarget {
    @Override
    public Map<String, Long> list(String directory) throws IOException {
      return reader.list(directory);
    }

    @Override
    public List<String> otherKeys(int most) throws IOException {
      return reader.otherKeys(most);
    }

    @Override
    public InputStream open(String key) throws IOException {
      return reader.open(key);
    }

    @Override
    public Stored openRanges(String key) throws IOException {
      return reader.openRanges(key);
    }

    @Override
    public void write(String key, long size, Source source) throws IOException {
      writer.write(key, size, source);
    }

    @Override
    public void flush() throws IOException {
      writer.flush();
    }

    @Override
    public boolean hasLinks() {
      return writer.hasLinks();
    }

    @Override
    public boolean link(String existing, String key) throws IOException {
      return writer.link(existing, key);
    }

    @Override
    public boolean create(String key, byte[] content) throws IOException {
      return writer.create(key, content);
    }

    @Override
    public void delete(String key) throws IOException {
      writer.delete(key);
    }

    @Override
    public void abortWrite(String key, long size) throws IOException {
      writer.abortWrite(key, size);
    }

    @Override
    public void abortCreates(Predicate<String> keys) throws IOException {
      writer.abortCreates(keys);
    }

    @Override
    public void close() {}
  }
}
