package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.copy.archive.ArchivePaths;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Neither an opened target nor a load admits a user to more than the source admits that user. */
class TargetModesTest extends PersistFixture {
  private static final int READ = 4;
  private static final int SEARCH = 1;
  private static final int OTHER_GROUP = 4321;
  private static final int OTHER_USER = 4320;

  private static int mode(Path file) throws IOException {
    return (int) Files.getAttribute(file, "unix:mode") & 07777;
  }

  private static void chmod(Path file, int mode) throws IOException {
    Files.setAttribute(file, "unix:mode", mode);
  }

  /** Whether a user of this one group has a permission, coming from {@code start}. */
  private static boolean may(int gid, int permission, Path start, String name) throws IOException {
    Path file = start.resolve(name);
    int bits = (int) Files.getAttribute(file, "unix:gid") == gid ? mode(file) >> 3 : mode(file);
    return (bits & permission) != 0
        && (name.isEmpty() || may(gid, SEARCH, start, ArchivePaths.parent(name)));
  }

  @Test
  void noUserReadsMoreInTheTargetThanInTheSource() throws IOException {
    assumeThat(LibC.INSTANCE.getuid()).as("root, to choose groups").isZero();
    List<String> files = List.of("a", "odd\tname", "d/b", "d/odd\tname", "d/e/c");
    List<String> names = new ArrayList<>(files);
    names.addAll(List.of("", "d", "d/e"));
    for (String name : files) {
      write(name, 10);
    }
    for (int round = 0; round < 20; round++) {
      write(files.get(round % files.size()), 10);
      for (String name : names) {
        int mode = List.of(0755, 0755, 0750, 0711, 0705, 0700).get(random.nextInt(6));
        chmod(tree.resolve(name), files.contains(name) ? mode & 0666 : mode);
        Files.setAttribute(tree.resolve(name), "unix:gid", random.nextBoolean() ? 0 : OTHER_GROUP);
      }
      Manifest manifest = persist().manifest();
      for (int gid : List.of(0, OTHER_GROUP, OTHER_GROUP + 1)) {
        requireNoLeak(gid, manifest);
      }
    }
  }

  private void requireNoLeak(int gid, Manifest manifest) throws IOException {
    String pass = manifest.header().pass();
    for (Manifest.Entry entry : manifest.entries()) {
      if (!may(gid, READ, tree, entry.name())) {
        String copy =
            entry.file().isFile() ? entry.key() : TargetKeys.FILES + pass + "/" + entry.name();
        for (String key : List.of(copy, manifest.key(), TargetKeys.PLANS + pass)) {
          assertThat(may(gid, READ, top.resolve("target").resolve(key), ""))
              .as("seed %d: group %d reads %s", seed, gid, key)
              .isFalse();
        }
      }
    }
  }

  @Test
  void oneChmodSharesWhatIsPublicAndExistingDirectoriesKeepTheirModes() throws IOException {
    Path saved = top.resolve("target");
    chmod(Files.createDirectories(saved.resolve(TargetKeys.FILES)), 0751);
    chmod(saved, 0710);
    write("step/shard", 10);
    Manifest manifest = persist().manifest();

    assertThat(mode(saved)).isEqualTo(0710);
    assertThat(mode(saved.resolve(TargetKeys.FILES))).isEqualTo(0751);
    Path copy = saved.resolve(manifest.directory().orElseThrow());
    for (String name : List.of("", "step", "step/shard")) {
      assertThat(mode(copy.resolve(name))).isEqualTo(mode(tree.resolve(name)));
    }
    assertThat(mode(saved.resolve(manifest.key()))).isEqualTo(mode(tree.resolve("step/shard")));
  }

  @ParameterizedTest
  @CsvSource({"755, 700, 700", "755, 2775, 2775", "700, 755, 700", "2775, , 2775"})
  void aLoadToADiskOpensNoDirectory(String source, String existing, String expected)
      throws IOException {
    write("shard", 10);
    chmod(tree, Integer.parseInt(source, 8));
    persist();
    Path loaded = top.resolve("loaded");
    if (existing != null) {
      chmod(Files.createDirectory(loaded), Integer.parseInt(existing, 8));
    }
    assertThat(load(1, loaded).problems()).isEmpty();
    assertThat(Integer.toOctalString(mode(loaded))).isEqualTo(expected);
  }

  @Test
  void aLoadClosesNoDirectoryForFilesThatArePrivateThemselves() throws IOException {
    write("shard", 10);
    chmod(tree.resolve("shard"), 0600);
    chmod(tree, 0700);
    persist();
    Path loaded = Files.createDirectory(top.resolve("loaded"));
    chmod(loaded, 02575);

    assertThat(load(1, loaded).problems()).isEmpty();
    assertThat(mode(loaded)).isEqualTo(02575);
  }

  @Test
  void nobodyCanReadMoreAfterALoadToADisk() throws IOException {
    assumeThat(LibC.INSTANCE.getuid()).as("root, to choose groups").isZero();
    List<String> directories = List.of("", "d", "d/e", "f");
    List<Integer> groups = List.of(0, OTHER_GROUP, OTHER_GROUP + 1);
    for (int round = 0; round < 30; round++) {
      Path loaded = top.resolve("loaded" + round);
      List<String> results = fill(tree, directories, "result");
      List<String> earlier = fill(loaded, directories.subList(0, 1 + random.nextInt(4)), "earlier");
      List<String> refused = new ArrayList<>();
      for (int gid : groups) {
        refused.addAll(refusals(gid, tree, results));
        refused.addAll(refusals(gid, loaded, earlier));
      }
      Object owner = Files.getAttribute(loaded, "unix:uid");

      assertThat(load(persist().manifest().generation(), loaded).problems()).isEmpty();

      for (int gid : groups) {
        refused.removeAll(refusals(gid, loaded, results));
        refused.removeAll(refusals(gid, loaded, earlier));
      }
      assertThat(refused).as("seed %d, round %d: opened", seed, round).isEmpty();
      assertThat(Files.getAttribute(loaded, "unix:uid")).isEqualTo(owner);
    }
  }

  /** Makes a file in each directory, gives both any rights, and returns the files' names. */
  private List<String> fill(Path start, List<String> directories, String file) throws IOException {
    List<String> names = new ArrayList<>();
    for (String name : directories) {
      Path directory = Files.createDirectories(start.resolve(name));
      chmod(directory, List.of(0755, 0755, 0750, 0711, 0705, 0700).get(random.nextInt(6)));
      Path made = Files.writeString(directory.resolve(file), "" + random.nextLong());
      chmod(made, List.of(0644, 0640, 0604, 0600).get(random.nextInt(4)));
      for (Path one : List.of(directory, made)) {
        Files.setAttribute(one, "unix:gid", random.nextBoolean() ? 0 : OTHER_GROUP);
        Files.setAttribute(one, "unix:uid", random.nextInt(3) == 0 ? OTHER_USER : 0);
      }
      names.add(start.relativize(made).toString());
    }
    return names;
  }

  private static List<String> refusals(int gid, Path start, List<String> names) throws IOException {
    List<String> refused = new ArrayList<>();
    for (String name : names) {
      if (!may(gid, READ, start, name)) {
        refused.add(name + " for group " + gid);
      }
    }
    return refused;
  }
}
