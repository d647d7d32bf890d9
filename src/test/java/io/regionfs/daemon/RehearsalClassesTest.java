package io.regionfs.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.restart.Watchdog;
import io.regionfs.fs.fuse.handlers.Dispatcher;
import io.regionfs.metadata.delegation.LocalDirectories;
import io.regionfs.net.auth.ServerProof;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.verbs.soft.SoftDevice;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A rehearsal finds classes by their packages' names. A wrong name would only slow a restart. */
class RehearsalClassesTest {
  @Test
  void theClassesOfAMountAreLoadedAhead() {
    assertThat(
            Stream.of(
                    Dispatcher.class,
                    Watchdog.class,
                    Node.class,
                    LocalDirectories.class,
                    RpcClient.class,
                    SoftDevice.class,
                    ServerProof.class)
                .map(type -> type.getName().replace('.', '/') + ".class"))
        .allMatch(Rehearsal.MOUNT_CLASSES.asMatchPredicate());
  }
}
