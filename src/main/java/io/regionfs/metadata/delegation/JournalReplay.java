package io.regionfs.metadata.delegation;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.DelegatedDirectories.Service;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.JournalBackupHosts;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends a journal whose process has ended: an earlier one of this node, or of another node. */
public final class JournalReplay {
  private static final Logger LOG = LoggerFactory.getLogger(JournalReplay.class);

  /** How long a node that starts waits for its backups: a little longer than their leases. */
  private static final long BACKUP_NANOS = TimeUnit.SECONDS.toNanos(15);

  private JournalReplay() {}

  /** What the node that starts has to do during the replay. */
  public interface Listener {
    /** Has to join again: a node that starts does not renew its lease. */
    void onLeaseEnded();

    /** The service has the commands, and no other node can use the directories yet. */
    default void beforeReturn() {}

    /** The commands after this number came too late. The journal is not deleted yet. */
    default void onRefused(long journal, long last) {}
  }

  /**
   * Sends the commands, returns all directories that the earlier process had, and deletes the
   * journal.
   *
   * @param askBackups has hosts send their replicas of the journal; false if one has not answered
   * @return whether there were any commands. The node then has to join again, because they open
   *     files that nobody uses any more.
   */
  public static boolean run(
      Service service,
      NodeId node,
      List<Path> journal,
      OwnRegions regions,
      Predicate<List<NodeId>> askBackups,
      Listener listener)
      throws IOException {
    List<Delegated> left = CommandJournal.read(journal);
    boolean refused = false;
    for (Delegated.Builder batch : batches(left)) {
      refused |= sendAsMember(service, batch.setAfterBackups(true), listener).getErrno() != 0;
    }
    listener.beforeReturn();
    boolean fromBackups = returnAll(service, node, askBackups, left.isEmpty() ? BACKUP_NANOS : 0);
    if (refused) {
      long last = new RefusedJournal(service, node.value(), regions).awaitSalvage(left);
      listener.onRefused(left.get(0).getJournal(), last);
    }
    for (Path path : journal) {
      Files.deleteIfExists(path);
    }
    return !left.isEmpty() || fromBackups;
  }

  /**
   * Returns all directories. The backups of the journal send it first: this host may have lost it.
   *
   * @return whether they had to
   */
  private static boolean returnAll(
      Service service, NodeId node, Predicate<List<NodeId>> askBackups, long patienceNanos) {
    Delegated.Builder all = Delegated.newBuilder().setNode(node.value()).setAllReturned(true);
    long start = service.environment().nanos();
    boolean asked = false;
    while (true) {
      Reply reply = send(service, all.clone().setAfterBackups(true));
      List<NodeId> hosts =
          reply.getJournalBackups().getHostsList().stream().map(NodeId::new).toList();
      if (hosts.isEmpty()) {
        return asked;
      }
      asked = true;
      if (askBackups.test(hosts)) {
        break;
      }
      if (service.environment().nanos() - start >= patienceNanos) {
        LOG.warn(
            "Hosts {} do not send their copy of this host's journal: going on without it", hosts);
        break;
      }
    }
    var _ = send(service, all);
    return true;
  }

  /**
   * Sends the commands of another node, from the replica of its journal at this host. Then says
   * that this host has no others under that id. If the service has closed the journal without them,
   * the files that they made are salvaged.
   *
   * @param backupBytes the memory of this host's backup of a file; empty if it has none
   */
  public static void runAsBackup(
      Service service,
      NodeId self,
      NodeId node,
      long id,
      List<Delegated> commands,
      Function<InodeId, OptionalLong> backupBytes) {
    boolean refused = false;
    for (Delegated.Builder batch : batches(commands)) {
      refused |= send(service, batch.setSentBy(self.value())).getErrno() != 0;
    }
    if (refused) {
      RefusedJournal.atBackup(service, self.value(), backupBytes).salvage(commands);
    }
    Delegated.Builder end = Delegated.newBuilder().setNode(node.value()).setSentBy(self.value());
    var _ = send(service, end.setBackups(JournalBackupHosts.newBuilder().setId(id)));
  }

  /** Joins single commands that follow each other. */
  private static List<Delegated.Builder> batches(List<Delegated> commands) {
    List<Delegated.Builder> batches = new ArrayList<>();
    Delegated.Builder batch = null;
    int bytes = 0;
    for (Delegated next : commands) {
      bytes += next.getSerializedSize();
      if (batch != null
          && next.getFirst() == batch.getFirst() + batch.getCommandsCount()
          && next.getJournal() == batch.getJournal()
          && bytes <= CommandQueue.BATCH_BYTES) {
        batch.addAllCommands(next.getCommandsList());
      } else {
        batch = next.toBuilder();
        batches.add(batch);
        bytes = next.getSerializedSize();
      }
    }
    return batches;
  }

  private static Reply sendAsMember(Service service, Delegated.Builder batch, Listener listener) {
    while (true) {
      try {
        return send(service, batch);
      } catch (FsException e) {
        if (e.errno() != Errno.ESTALE) {
          throw e;
        }
        LOG.warn("The lease has run out during the start; joining again");
        listener.onLeaseEnded();
      }
    }
  }

  /** The reply is a refusal if the journal is closed. */
  private static Reply send(Service service, Delegated.Builder batch) {
    try {
      return service.send(Operation.newBuilder().setDelegated(batch));
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      LOG.info("Commands of the last run were sent before, or came too late: {}", e.getMessage());
      return Reply.newBuilder().setErrno(e.errno().code()).build();
    }
  }

  /** Whether {@link #run} has commands to send. */
  public static boolean isAnyLeft(List<Path> journal) {
    return journal.stream().map(Path::toFile).anyMatch(file -> file.length() > 0);
  }

  /** Whether {@link #run} would send the command with this number. */
  public static boolean has(List<Path> journal, long id, long number) throws IOException {
    return CommandJournal.read(journal).stream()
        .anyMatch(one -> one.getJournal() == id && one.getFirst() == number);
  }
}
