package io.regionfs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Objects;

/** What released versions have left on a disk when they were killed. Each later one opens it. */
public enum StoredState {
  /**
   * Of a mount of the first release, with its files open and locked.
   *
   * <pre>
   *   log/       the metadata service's directory: no snapshot yet, 128 entries of the log
   *   snapshot/  the same after a snapshot and 12 more entries
   *   memory/    what the node lent
   * </pre>
   */
  FIRST_RELEASE("/format-1/state.tar.gz"),

  /** Of a mount of commit b45da8c, with a small tree. log/ is its metadata service's directory. */
  RELEASE_0_2_0("/release-0.2.0/state.tar.gz"),

  /**
   * Of the metadata service of commit 1f25d6e7, with three hosts of which one was lost. They have
   * used copies, stripes, spill-over, moves, seals, quotas, eviction, a cache, locks, and delegated
   * directories with and without copies.
   *
   * <pre>
   *   log/      the service's directory: no snapshot yet, 236 commands
   *   snapshot  a file with the snapshot that this version made of the same state
   * </pre>
   */
  RELEASE_0_3_0("/release-0.3.0/state.tar.gz"),

  /**
   * Of the metadata service of commit 5199e8e5, laid out as the last one, after 31 commands of two
   * hosts. Inode 2 has two locks and a waiter, node 2 has the lock right of inode 3, inode 4 is
   * removed but open, and inode 6 is delegated to node 1 and locked in its journal.
   */
  RELEASE_0_4_0("/release-0.4.0/state.tar.gz"),

  /**
   * Of the metadata service of commit 918b2cb4, laid out as the last one. Three hosts have used
   * copies, stripes and a quota. Nodes 1 and 2 have lock marks of inode 2, and node 2 of inode 3.
   * Inode 4 is removed but open, and node 1 is changing directory 5, whose files have copies. Node
   * 3 has lost its lease, and keeps the reserved tree /private.
   */
  RELEASE_0_5_0("/release-0.5.0/state.tar.gz"),

  /**
   * Of commit cb86584b, laid out as the last one. Two hosts have used copies, stripes, a quota and
   * a cache of a bucket. Beside it, target/ has generations 2 and 3 of their rotated checkpoints,
   * as {@code persist --keep 2} has left them.
   */
  RELEASE_0_6_0("/release-0.6.0/state.tar.gz"),

  /**
   * Of commit 3eb62b24, laid out as the last one. Two hosts have used copies, stripes, a quota,
   * seals and a cache, and their files have versions. target/ has four generations of checkpoints
   * beside a growing log: 1 and 3 are recent, 2 was raised to quiet later, and 4 lacks a shard and
   * is partial.
   */
  RELEASE_0_7_0("/release-0.7.0/state.tar.gz"),

  /**
   * Of commit 825d850d, laid out as the last one. Two hosts have used copies, stripes, a quota,
   * seals and a cache that keeps its links. target/ has three generations of checkpoints with the
   * marker "done": 1 and 2 are quiet, and 3 lacks a shard and its marker.
   */
  RELEASE_0_8_0("/release-0.8.0/state.tar.gz"),

  /**
   * Of commit 00720617, with a log, a snapshot and a target like the last one's. Its cache is
   * writable, excludes "*.tmp" and has the new file train/index. disk/ is root's disk cache with
   * the five pieces of the origin /var/tmp/stored/origin: sample, train/large and train/sparse.
   */
  RELEASE_0_9_0("/release-0.9.0/state.tar.gz"),

  /**
   * Of commit 1dd92a4e, with a log, a snapshot and a target like the last one's.
   *
   * <pre>
   *   origin/        of the writable cache /cache. Programs have appended to train/changed, made
   *                  train/index, renamed train/renamed to moved, and removed train/removed and old
   *   cache-target/  a generation of that cache
   *   disk/          root's disk cache, with the pieces of sample and train/large among others
   *   words-target/  a generation with the file "shared": the word 42 at 0, a barrier for two after
   *                  three rounds at 8, an event that is set at 16, and at 24 a queue for three
   *                  items of 16 bytes, which has wrapped around and holds "three" and "four"
   * </pre>
   */
  RELEASE_0_10_0("/release-0.10.0/state.tar.gz");

  private final String resource;

  StoredState(String resource) {
    this.resource = resource;
  }

  /** Puts it into an empty directory, holes as holes. */
  public void unpack(Path directory) throws IOException, InterruptedException {
    Path archive =
        Path.of(Objects.requireNonNull(StoredState.class.getResource(resource)).getPath());
    Process tar =
        new ProcessBuilder("tar", "-xzf", archive.toString(), "-C", directory.toString())
            .redirectErrorStream(true)
            .start();
    String said = new String(tar.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(tar.waitFor()).as(said).isZero();
  }
}
