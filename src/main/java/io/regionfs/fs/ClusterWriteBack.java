package io.regionfs.fs;

import io.regionfs.base.model.AbsentHostException;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.FanOut;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Has all hosts write back their mappings, before files are copied. Afterwards each earlier store
 * is in its file, has marked it, or has ended with its host. Thread-safe.
 */
record ClusterWriteBack(
    Environment environment, Metadata metadata, Regions regions, NodeId self, MappedStores here)
    implements Runnable {

  /** Waits for a silent host until its lease has ended. EINTR. */
  @Override
  public void run() {
    List<Runnable> calls = new ArrayList<>(List.of(this::writeBackHere));
    for (ClusterNode host : metadata.nodes()) {
      if (host.isLender() && !host.id().equals(self)) {
        calls.add(() -> writeBackAt(host.id()));
      }
    }
    FanOut.run(environment, calls);
  }

  private void writeBackHere() {
    CompletableFuture<Void> written = here.writeBackAll();
    try {
      environment.await(written);
      written.getNow(null);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while mappings were written back", e);
    } catch (CompletionException e) {
      throw e.getCause() instanceof FsException failure ? failure : e;
    }
  }

  /** A host that has lost its lease and is back may still have its mappings. */
  private void writeBackAt(NodeId host) {
    while (true) {
      try {
        regions.borrow(List.of(), host, true);
        return;
      } catch (FsException e) {
        if (e.errno() != Errno.EINTR && !isAlive(host)) {
          return;
        }
        if (!(e instanceof AbsentHostException)) {
          throw e;
        }
        metadata.distrustRecentNodes();
      }
    }
  }

  private boolean isAlive(NodeId host) {
    return metadata.nodes().stream().anyMatch(node -> node.id().equals(host) && node.alive());
  }
}
