package io.regionfs.metadata.server.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.proto.Batch;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class EntryFormatTest {
  private static Batch raising(int version) {
    Batch.Builder batch = Batch.newBuilder();
    batch.addCommandsBuilder().getOperationBuilder().setForgetNode(1);
    batch.addCommandsBuilder().getOperationBuilder().setRaiseVersion(version);
    return batch.build();
  }

  @Test
  void aReplicaWithoutVersionsReadsAllEntriesButOneThatRaisesTheVersion() throws IOException {
    Batch rise = raising(ClusterVersion.LATEST);
    Batch plain = rise.toBuilder().removeCommands(1).build();

    assertThat(Batch.parseFrom(EntryFormat.bytes(plain))).isEqualTo(plain);
    assertThatThrownBy(() -> Batch.parseFrom(EntryFormat.bytes(rise)))
        .isInstanceOf(InvalidProtocolBufferException.class);
    assertThat(EntryFormat.parse(ByteBuffer.wrap(EntryFormat.bytes(rise)))).isEqualTo(rise);
  }

  @Test
  void aReplicaStopsAtAVersionThatItDoesNotKnow() {
    ByteBuffer entry = ByteBuffer.wrap(EntryFormat.bytes(raising(ClusterVersion.LATEST + 1)));

    assertThatIOException()
        .isThrownBy(() -> EntryFormat.parse(entry))
        .withMessageContaining("start it with " + ClusterVersion.name(ClusterVersion.LATEST + 1));
  }
}
