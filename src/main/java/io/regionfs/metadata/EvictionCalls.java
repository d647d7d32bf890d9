package io.regionfs.metadata;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.BoundedMap;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.proto.Evictable;
import io.regionfs.proto.LostBytes;
import io.regionfs.proto.MakeRoom;
import io.regionfs.proto.Operation;
import io.regionfs.proto.RenewReply;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Room;
import io.regionfs.proto.RoomNeed;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A node's part in directories that evict. The leader chooses and removes the files; the node tells
 * it of opens, of full memory and of lost bytes. Safe for use by many threads.
 */
public final class EvictionCalls {
  /** A host with a smaller share of its memory free asks for files to be evicted ahead. */
  public static final double RESERVE_SHARE = 5.0 / 64;

  private static final int MOST_REMEMBERED = 20_000;
  private static final int MOST_LOST_AT_ONCE = 50_000;

  private final Function<Operation.Builder, Reply> service;
  private final RecentOpens opens;

  /** The directories and files that replies have marked as evictable, the oldest first. */
  @GuardedBy("itself")
  private final Set<InodeId> evictable = BoundedMap.fifoSet(MOST_REMEMBERED);

  private volatile boolean active;
  private volatile Runnable onActivation = () -> {};
  private volatile NodeId nextHome = NodeId.NONE;

  /**
   * @param service sends an operation, and throws a refusal
   */
  public EvictionCalls(Environment environment, Function<Operation.Builder, Reply> service) {
    this.opens = new RecentOpens(environment);
    this.service = service;
  }

  /** Whether any directory of the cluster evicts. This may be a second old. */
  public boolean isActive() {
    return active;
  }

  /** Sets who is told that {@link #isActive} has become true. The listener must not wait. */
  public void whenActivated(Runnable listener) {
    onActivation = listener;
  }

  private void setActive(boolean now) {
    boolean before = active;
    active = now;
    if (now && !before) {
      onActivation.run();
    }
  }

  /** A program has opened an existing file. Makes no call. */
  public void opened(InodeId file) {
    opens.add(file);
  }

  public RecentOpens opens() {
    return opens;
  }

  public void renewed(RenewReply reply) {
    setActive(reply.hasEvictable());
    nextHome = new NodeId(reply.getEvictable().getNextHome());
    if (!active) {
      opens.clear();
    }
  }

  /** For a reply that this node makes itself. */
  public Evictable lastTold() {
    return Evictable.newBuilder().setNextHome(nextHome.value()).build();
  }

  /** Takes the reply to a creation, or to an open for writing, that concerns these inodes. */
  public void learn(Reply reply, InodeId... inodes) {
    if (reply.hasEvictable()) {
      setActive(true);
      nextHome = new NodeId(reply.getEvictable().getNextHome());
    } else if (!active) {
      return;
    }
    synchronized (evictable) {
      for (InodeId inode : inodes) {
        evictable.remove(inode);
        if (reply.hasEvictable()) {
          evictable.add(inode);
        }
      }
    }
  }

  /** Whether a file that this node has just opened for writing is below a directory that evicts. */
  public boolean isEvictable(InodeId inode) {
    if (!active) {
      return false;
    }
    synchronized (evictable) {
      return evictable.contains(inode);
    }
  }

  /** The host where a new file in this directory replaces the oldest ones; null: any host. */
  public @Nullable NodeId homeOfNewFile(InodeId directory) {
    NodeId home = nextHome;
    return !home.equals(NodeId.NONE) && isEvictable(directory) ? home : null;
  }

  /** Has files evicted, and returns when their memory is free. See {@link MakeRoom}. */
  public Room makeRoom(RoomNeed need, NodeId host, long bytes, @Nullable InodeId file) {
    MakeRoom.Builder ask =
        MakeRoom.newBuilder()
            .setNeed(need)
            .setHost(host.value())
            .setBytes(bytes)
            .setInode(file == null ? 0 : file.value());
    Reply reply = service.apply(Operation.newBuilder().setMakeRoom(ask));
    setActive(reply.hasRoom());
    return reply.getRoom();
  }

  /** Has those files evicted that may be, and of which no other host has the bytes either. */
  public void reportLost(NodeId host, List<InodeId> files) {
    for (int from = 0; from < files.size(); from += MOST_LOST_AT_ONCE) {
      LostBytes.Builder lost = LostBytes.newBuilder().setHost(host.value());
      files.stream()
          .skip(from)
          .limit(MOST_LOST_AT_ONCE)
          .forEach(file -> lost.addInodes(file.value()));
      var _ = service.apply(Operation.newBuilder().setLostBytes(lost));
    }
  }

  /** Whether an open file that gives EIO was evicted, because its host is lost. */
  public boolean hasVanished(InodeId file) {
    return active
        && service
                .apply(Operation.newBuilder().setUnreadable(file.value()))
                .getEvicted()
                .getInodesCount()
            > 0;
  }
}
