package io.regionfs.metadata.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.proto.Command;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.constraints.IntRange;

/** Whatever happens while a snapshot is written, it has the state in which it began. */
class SnapshotPropertiesTest {
  @Provide
  Arbitrary<List<Command>> commands() {
    return RandomCommands.lists(120);
  }

  /** Applies a command with every slice that is written. */
  private static final class Meanwhile extends OutputStream {
    private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    private final MetaReplicaState replicaState;
    private final Queue<Command> commands;

    private Meanwhile(MetaReplicaState replicaState, List<Command> commands) {
      this.replicaState = replicaState;
      this.commands = new ArrayDeque<>(commands);
    }

    @Override
    public void write(int octet) {
      throw new UnsupportedOperationException();
    }

    @Override
    public void write(byte[] slice, int offset, int length) {
      bytes.write(slice, offset, length);
      Command next = commands.poll();
      if (next != null) {
        replicaState.apply(next);
      }
    }
  }

  private static void apply(MetaReplicaState replicaState, Iterable<Command> commands) {
    commands.forEach(replicaState::apply);
  }

  static long fingerprint(MetaReplicaState replicaState) {
    return replicaState.read(Namespace::fingerprint);
  }

  static byte[] snapshot(MetaReplicaState replicaState) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot()) {
      snapshot.writeTo(bytes);
    }
    return bytes.toByteArray();
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  void itHasTheStateInWhichItBegan(
      @ForAll("commands") List<Command> before,
      @ForAll("commands") List<Command> meanwhile,
      @ForAll @IntRange(min = 1, max = 4) int slice)
      throws IOException {
    MetaReplicaState replicaState = new MetaReplicaState();
    apply(replicaState, before);
    long begun = fingerprint(replicaState);
    byte[] still = snapshot(replicaState);
    Meanwhile out = new Meanwhile(replicaState, meanwhile);
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot(slice)) {
      snapshot.writeTo(out);
    }
    apply(replicaState, out.commands);

    MetaReplicaState restored = new MetaReplicaState();
    restored.restore(new ByteArrayInputStream(out.bytes.toByteArray()));
    assertThat(fingerprint(restored)).isEqualTo(begun);
    assertThat(snapshot(restored)).as("the same bytes as without commands").isEqualTo(still);
    apply(restored, meanwhile);
    assertThat(fingerprint(restored)).as("snapshot and tail").isEqualTo(fingerprint(replicaState));
    assertThat(snapshot(restored)).isEqualTo(snapshot(replicaState));
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  void damageIsRefused(
      @ForAll("commands") List<Command> commands,
      @ForAll @IntRange(min = 0, max = 1_000_000) int where,
      @ForAll @IntRange(min = 1, max = 255) int flip)
      throws IOException {
    MetaReplicaState replicaState = new MetaReplicaState();
    apply(replicaState, commands);
    byte[] good = snapshot(replicaState);
    long before = fingerprint(replicaState);
    int at = where % good.length;
    byte[] flipped = good.clone();
    flipped[at] ^= (byte) flip;
    assertRefused(replicaState, flipped);
    assertRefused(replicaState, Arrays.copyOf(good, at));
    assertRefused(replicaState, Arrays.copyOf(good, good.length + 1));
    assertThat(fingerprint(replicaState)).isEqualTo(before);
  }

  private static void assertRefused(MetaReplicaState replicaState, byte[] bytes) {
    assertThatThrownBy(() -> replicaState.restore(new ByteArrayInputStream(bytes)))
        .isInstanceOf(IOException.class)
        .hasMessageStartingWith("the snapshot ");
  }
}
