package io.regionfs.memory.replication;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.Region;
import io.regionfs.memory.placement.Placer;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.metadata.JournalBackups;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.JournalCall;
import io.regionfs.proto.JournalRecord;
import io.regionfs.proto.Ping;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Chooses the hosts that get this node's journal, and makes new files with backups there. */
public final class JournalSessions implements JournalBackups, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(JournalSessions.class);

  /** A host that has refused a journal is not asked again for so long. */
  private static final long AVOIDED_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** One that has made a program wait in vain is avoided longer, by this multiple of the wait. */
  private static final int AVOIDED_WAITS = 5;

  /** A failure that takes longer is silence. The service is then quicker than the next host. */
  private static final long SILENCE_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final Environment environment;
  private final LentMemory memory;
  private final Replicator replicator;
  private final RemoteRegions others;
  private final LayoutService layoutService;

  /** Until when each host is avoided. */
  private final Map<NodeId, Long> avoided = new ConcurrentHashMap<>();

  private final BackgroundWork closer;

  /** Completes when the hosts of all closed sessions have been told. */
  private volatile CompletableFuture<Void> told = CompletableFuture.completedFuture(null);

  /**
   * The caller closes all arguments, after this object.
   *
   * @param others gives up a host after a few seconds
   */
  public JournalSessions(LentMemory memory, Replicator replicator, RemoteRegions others) {
    this.environment = memory.environment();
    this.closer = new BackgroundWork(environment, "journal-close", Integer.MAX_VALUE);
    this.memory = memory;
    this.others = others;
    this.replicator = replicator;
    this.layoutService = replicator.hosts().homes();
  }

  @Override
  public @Nullable Session open(int hosts) {
    long id = environment.random().nextLong(1, Long.MAX_VALUE);
    long start = environment.nanos();
    avoided.values().removeIf(until -> start - until > 0);
    List<JournalWriter> writers = new ArrayList<>();
    for (NodeId host : candidates()) {
      openAt(host, id, writers);
      if (writers.size() >= hosts || (writers.isEmpty() && isLongAgo(start))) {
        break;
      }
    }
    return writers.isEmpty() ? null : new OpenSession(id, writers);
  }

  /** The best one first. */
  private List<NodeId> candidates() {
    try {
      return Placer.among(layoutService.recentNodes())
          .except(List.of(layoutService.self()))
          .except(avoided.keySet())
          .emptiest(Integer.MAX_VALUE, JournalRing.RING_BYTES);
    } catch (FsException e) {
      LOG.debug("No host for the journal is known: {}", e.getMessage());
      return List.of();
    }
  }

  private void openAt(NodeId host, long id, List<JournalWriter> writers) {
    long start = environment.nanos();
    try {
      Uninterrupted.run(
          () -> writers.add(new JournalWriter(others, layoutService.self(), host, id)));
    } catch (FsException e) {
      LOG.debug("Node {} takes no copy of the journal: {}", host, e.getMessage());
      avoid(host, start);
    }
  }

  private void avoid(NodeId host, long waitedSince) {
    long now = environment.nanos();
    avoided.put(host, now + AVOIDED_NANOS + AVOIDED_WAITS * (now - waitedSince));
  }

  private boolean isLongAgo(long time) {
    return environment.nanos() - time > SILENCE_NANOS;
  }

  /**
   * Asks hosts to send what they have of the journals of this node's earlier processes.
   *
   * @return false if one of them has not answered
   */
  public static boolean askToSend(RemoteRegions others, NodeId self, List<NodeId> hosts) {
    JournalCall.Builder ask =
        JournalCall.newBuilder().setNode(self.value()).setSendAll(Ping.getDefaultInstance());
    boolean all = true;
    for (NodeId host : hosts) {
      try {
        var _ = others.ask(host, HomeCall.newBuilder().setJournal(ask).build());
      } catch (FsException e) {
        LOG.info("Host {} has not sent the journal of the last run: {}", host, e.getMessage());
        all = false;
      }
    }
    return all;
  }

  private final class OpenSession implements Session {
    private final long id;
    private final List<JournalWriter> writers;
    private final List<NodeId> hosts;

    OpenSession(long id, List<JournalWriter> writers) {
      this.id = id;
      this.writers = writers;
      this.hosts = writers.stream().map(JournalWriter::host).toList();
    }

    @Override
    public long id() {
      return id;
    }

    @Override
    public List<NodeId> hosts() {
      return hosts;
    }

    @Override
    public boolean isBroken() {
      for (JournalWriter writer : writers) {
        if (writer.hasEnded()) {
          return true;
        }
      }
      return false;
    }

    @Override
    public void makeRegion(Attributes file) {
      LentRegion region = memory.findOrMake(file.inode(), file.layout().version());
      List<Backup> backups = new ArrayList<>();
      for (JournalWriter writer : writers.subList(0, backupsOf(file))) {
        JournaledBackup backup =
            new JournaledBackup(
                environment, region.slot(), file.mtime(), writer, opener(file.inode(), writer));
        backups.add(new Backup(writer.host(), id, backup, 0, PrimaryReplica.UNKNOWN_LEASE));
      }
      replicator.beginInSync(region, file, backups);
    }

    @SuppressWarnings("MustBeClosedChecker") // closed with the JournaledBackup
    private Supplier<Region> opener(InodeId inode, JournalWriter writer) {
      NodeId host = writer.host();
      return () -> others.openCopy(inode, host, id);
    }

    private static int backupsOf(@Nullable Attributes file) {
      return file == null ? 0 : file.layout().part(0).inSync().size();
    }

    @Override
    public boolean add(Delegated command, @Nullable Attributes made) {
      boolean due = false;
      for (int i = 0; i < writers.size(); i++) {
        JournalRecord.Builder record = JournalRecord.newBuilder().setCommand(command);
        if (made != null && i < backupsOf(made)) {
          record
              .setInode(made.inode().value())
              .setMtime(ProtoConversions.time(made.mtime()))
              .setCtime(ProtoConversions.time(made.ctime()));
        }
        due |= writers.get(i).addCommand(record);
      }
      if (made != null && memory.findOrNull(made.inode()) != null) {
        replicator.keepLater(made.inode(), made.layout().wanted());
      }
      return due;
    }

    @Override
    public boolean sendAdded() {
      boolean all = true;
      for (JournalWriter writer : writers) {
        long start = environment.nanos();
        boolean sent = writer.sendAdded();
        if (!sent && isLongAgo(start)) {
          avoid(writer.host(), start);
        }
        all &= sent;
      }
      return all;
    }

    @Override
    public void doubt(InodeId made) {
      hosts.forEach(host -> replicator.lostAt(host, List.of(made)));
    }

    @Override
    public void committed(long number) {
      writers.forEach(writer -> writer.committed(number));
    }

    @Override
    public void close(boolean needless) {
      for (JournalWriter writer : writers) {
        writer.end();
        if (closer.isClosed()) {
          writer.close(needless, false);
        } else {
          closeLater(writer, needless);
        }
      }
    }
  }

  private synchronized void closeLater(JournalWriter writer, boolean needless) {
    told = CompletableFuture.allOf(told, closer.start(() -> writer.close(needless, true)));
  }

  /** Waits until the hosts of closed sessions have been told. */
  @Override
  public void close() {
    try {
      var _ = environment.await(told, Duration.ofSeconds(1));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    closer.close();
  }
}
