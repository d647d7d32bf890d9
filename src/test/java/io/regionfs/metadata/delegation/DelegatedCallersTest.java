package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.Requester;
import io.regionfs.simulation.NodeHost;
import org.junit.jupiter.api.Test;

/** Whom the service lets change a directory that another node has for itself. */
class DelegatedCallersTest extends DelegationScript {
  /** The user and the group to whom everything belongs that nodes create here. */
  private static final Credentials OWNER = Credentials.of(7, 8);

  private static final Requester PROGRAM =
      new Requester() {
        @Override
        public Credentials known() {
          return OWNER;
        }

        @Override
        public Credentials complete() {
          return OWNER;
        }
      };

  private static AttributeChange mode(int mode) {
    return new AttributeChange(mode, 1, null, null, null, null);
  }

  @Test
  void theNodesOwnChangesCount() {
    NodeHost here = add();
    NodeHost there = add(ALWAYS_ASKS);
    InodeId closed = mkdir(here, InodeId.ROOT, "closed");
    InodeId open = mkdir(here, InodeId.ROOT, "open");
    here.metadata().setAttributes(closed, mode(0755));
    here.metadata().setAttributes(open, mode(0777));
    assertThat(holderOf(closed)).isEqualTo(here.id());
    there
        .metadata()
        .onBehalfOf(
            PROGRAM,
            () -> {
              assertThatThrownBy(() -> file(there, closed, "a")).hasMessageContaining("EACCES");
              file(there, open, "a");
            });
    assertThat(holderOf(closed)).isEqualTo(NodeId.NONE);
  }
}
