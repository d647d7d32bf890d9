package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import org.junit.jupiter.api.Test;

/** The first node is lost before a renewal has told it that it is not alone any more. */
class SecondNodeTest extends WorstMoments {
  @Test
  void itsFilesStayReachable() {
    NodeHost first = cluster.add(AMPLE_BYTES);
    cluster.awaitRenewals();
    InodeId top = directory(first.node());
    InodeId inner = first.files().makeDirectory(top, NAME, 0777, Program.CALLER).inode();
    first.files().sync();
    cluster.network.drop(
        call -> call.from().equals(first.name) && call.request().getMembership().hasRenew());
    NodeHost second = cluster.add(AMPLE_BYTES);
    InodeId file = makeFile(second.node(), inner);
    var _ = first.files().makeFile(top, Name.of("last"), 0666, Program.CALLER);
    assertThat(cluster.consensus.holderOf(top)).isEqualTo(first.id());
    first.kill();

    assertThat(second.files().inodeOf(second.files().inodeOf(top, NAME), NAME)).isEqualTo(file);
  }
}
