package io.regionfs.metadata;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.proto.Create;
import io.regionfs.proto.Evictable;
import io.regionfs.proto.Forwarded;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SnapshotInode;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The directories that the metadata service has delegated to this node. The node answers by itself
 * what concerns only them. Safe for use by many threads.
 *
 * <p>All methods that may wait throw {@link io.regionfs.base.model.FsException} as the methods of
 * {@link Metadata} do.
 */
public interface DelegatedDirectories {
  /** No directory is ever delegated. */
  DelegatedDirectories NONE =
      new DelegatedDirectories() {
        @Override
        public void askFor(Create.Builder directory) {}

        @Override
        public void onCreated(Create asked, @Nullable SnapshotInode directory) {}

        @Override
        public boolean holds(InodeId inode) {
          return false;
        }

        @Override
        public boolean mayCache(InodeId inode) {
          return false;
        }

        @Override
        public @Nullable Reply answer(Query.Builder query) {
          return null;
        }

        @Override
        public @Nullable Reply execute(Operation.Builder operation) {
          return null;
        }

        @Override
        public void onRecall(List<Long> inodes, boolean forOthers) {}

        @Override
        public void sync() {}

        @Override
        public void onLeaseLost() {}

        @Override
        public void onRejoined() {}
      };

  /** What the delegated directories need of the node's metadata client. None of this waits. */
  interface Client {
    Environment environment();

    /** Whether nothing can have been recalled from this node without its knowledge. */
    boolean isLeaseHeld();

    /**
     * Those of the files that are open under a lease ({@link Metadata#openUnderLease}). The caller
     * opens them by a command.
     */
    default List<Long> reportOpen(List<Long> files) {
      return List.of();
    }

    /** Has the file closed that a command has made and opened for a caller who is gone. */
    default void onUnclaimedOpen(Reply created) {}

    /** What the service has last said about files that may be evicted. */
    default Evictable evictable() {
      return Evictable.getDefaultInstance();
    }
  }

  /** The client with its methods that wait. */
  interface Service extends Client {
    /** Sends an operation, and repeats it until the service answers. */
    Reply send(Operation.Builder operation);

    /** Sends a query, and repeats it until the service answers. */
    Reply ask(Query.Builder query);

    /** Drops everything that is cached of these inodes, also in the kernel. */
    void forget(List<InodeId> inodes);

    /** The same for inodes that stay delegated, and that no other node changes. */
    default void forgetInKernel(List<InodeId> inodes) {}

    /** As {@link Metadata.ForgetListener#onAcquired}. */
    default void onAcquired(InodeId directory) {}
  }

  /** Asks the service to delegate the directory that this command creates. */
  void askFor(Create.Builder directory);

  /**
   * The service has carried out a command that asked for its new directory.
   *
   * @param directory null: it is not delegated
   */
  void onCreated(Create asked, @Nullable SnapshotInode directory);

  /** How commands here stay within quotas. */
  default DelegatedQuotas quotas() {
    return DelegatedQuotas.NONE;
  }

  /** Somebody looked up a name in a directory. */
  default void onFound(InodeId directory, InodeId inode) {}

  /** Whether the inode is delegated to this node. */
  boolean holds(InodeId inode);

  /** Whether the kernel may cache the inode as long as the node's lease allows. */
  boolean mayCache(InodeId inode);

  /** Null: the service has to answer the query. */
  @Nullable Reply answer(Query.Builder query);

  /**
   * Null: the service has to carry out the operation. If it is marked as forwarded then, {@link
   * #onForwarded} must follow.
   */
  @Nullable Reply execute(Operation.Builder operation);

  /**
   * @param reply null: the outcome is not known
   */
  default void onForwarded(Forwarded command, @Nullable Reply reply) {}

  /**
   * Other nodes ask about these inodes. Returns when the service has all commands up to now.
   *
   * @return the id of the journal; 0: this process has none
   */
  default long onLook(List<Long> inodes) {
    return 0;
  }

  /**
   * @param alone whether the cluster has no other node
   */
  default void onRenewed(boolean alone) {}

  /** The leader needs the whole journal, perhaps because a second node joins. */
  default void doubtAlone() {}

  /**
   * The service wants these inodes back.
   *
   * @param forOthers whether another node needs them, rather than a command of this one
   */
  void onRecall(List<Long> inodes, boolean forOthers);

  /** Returns when the service has committed everything that was carried out here. */
  void sync();

  /** The node's lease has run out. It is going to join again. */
  void onLeaseLost();

  /** As {@link io.regionfs.metadata.client.MetadataClient#giveUpAfter}. */
  default void giveUpAfter(Duration limit) {}

  /** The node has joined again. Returns when the service knows all that was carried out here. */
  void onRejoined();
}
