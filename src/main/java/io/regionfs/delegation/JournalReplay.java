package io.regionfs.delegation;

import io.regionfs.meta.DelegatedDirectories.Service;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.NodeId;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.Operation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends what an earlier process of this node has left in its journal. */
public final class JournalReplay {
  private static final Logger LOG = LoggerFactory.getLogger(JournalReplay.class);

  private JournalReplay() {}

  /**
   * Sends the commands, returns all directories that the earlier process had, and deletes the
   * journal.
   *
   * @return whether there were any commands. The node then has to join again, because they open
   *     files that nobody uses any more.
   */
  public static boolean run(Service service, NodeId node, List<Path> journal, OwnRegions regions)
      throws IOException {
    List<Delegated> left = CommandJournal.read(journal);
    int sent = 0;
    boolean refused = false;
    while (sent < left.size()) {
      Delegated.Builder batch = left.get(sent).toBuilder();
      int bytes = batch.build().getSerializedSize();
      for (sent++; sent < left.size(); sent++) {
        Delegated next = left.get(sent);
        bytes += next.getSerializedSize();
        boolean follows = next.getFirst() == batch.getFirst() + batch.getCommandsCount();
        if (!follows
            || next.getJournal() != batch.getJournal()
            || bytes > CommandQueue.BATCH_BYTES) {
          break;
        }
        batch.addAllCommands(next.getCommandsList());
      }
      refused |= !send(service, batch);
    }
    boolean unused =
        send(service, Delegated.newBuilder().setNode(node.value()).setAllReturned(true));
    if (refused) {
      new RefusedJournal(service, node.value(), regions).salvage(left);
    }
    for (Path path : journal) {
      Files.deleteIfExists(path);
    }
    return !left.isEmpty();
  }

  /** Returns false if the journal is closed. */
  private static boolean send(Service service, Delegated.Builder batch) {
    try {
      service.send(Operation.newBuilder().setDelegated(batch));
      return true;
    } catch (FsException e) {
      // EINVAL: a service of an older version, which delegates nothing.
      if (e.errno() != Errno.ENOENT && e.errno() != Errno.EINVAL) {
        throw e;
      }
      LOG.info("Commands of the last run were sent before, or came too late: {}", e.getMessage());
      return false;
    }
  }

  /** Whether {@link #run} has commands to send. */
  public static boolean isAnyLeft(List<Path> journal) {
    return journal.stream().map(Path::toFile).anyMatch(file -> file.length() > 0);
  }
}
