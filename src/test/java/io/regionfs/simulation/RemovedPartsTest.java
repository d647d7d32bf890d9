package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.fs.OpenFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A file that spans hosts is removed. */
class RemovedPartsTest extends WorstMoments {
  @Test
  void theNextFileFindsTheRoomAtOnce() {
    cluster.addAll(3, 8 << 20, "dirsync");
    Program program = new Program(cluster.nodes.get(0).node());
    for (int round = 0; round < 2; round++) {
      InodeId file = makeFile(program.node, InodeId.ROOT);
      try (OpenFile open = open(program.node, file)) {
        for (long block = 0; block < 320; block++) {
          program.write(open, block << 16, 1 << 16, 1, false);
        }
      }
      assertThat(cluster.consensus.layoutOf(file).parts()).hasSize(3);
      cluster.awaitRenewals();
      program.node.files().unlink(InodeId.ROOT, NAME);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void allHostsFreeTheirPartsAtOnce(boolean whileOpen) {
    Program program = new Program(start(3).get(0));
    InodeId top = directory(program.node, "stripe", "3x64K");
    try (OpenFile open = open(program.node, makeFile(program.node, top))) {
      for (long stripe = 0; stripe < 3; stripe++) {
        program.write(open, stripe << 16, 8, 1, false);
      }
      assertThat(cluster.nodes).allMatch(host -> host.lent().usedBytes() > 0);
      if (whileOpen) {
        program.node.files().unlink(top, NAME);
      }
    }
    if (!whileOpen) {
      program.node.files().unlink(top, NAME);
    }

    assertThat(cluster.nodes).allMatch(host -> host.lent().usedBytes() == 0);
  }
}
