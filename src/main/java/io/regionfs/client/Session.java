package io.regionfs.client;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.NodeLease;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.fs.options.FsOptions;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.client.Membership;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.client.RecallHandler;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.proto.Resumption;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * A process as a member of a cluster: a node, or a program without a mount. The owner joins, opens
 * the regions that it uses, adds the session to its {@link ResourceCloser}, and opens the files.
 * Closing leaves the cluster.
 *
 * @param name in the list of nodes
 */
@SuppressWarnings("MustBeClosedChecker") // the lifetimes of the transports close all
public record Session(
    Transports transports, MetadataClient metadata, Membership membership, String name)
    implements AutoCloseable {
  /**
   * The length of a lease. After this time, the metadata service knows that the process has ended,
   * even without being told.
   */
  public static final Duration LAST_CALLS = Duration.ofSeconds(10);

  /**
   * Joins the cluster, and answers recalls from then on.
   *
   * @param otherName used if a living node has the name of the identity; null: none
   * @throws FsException as {@link Membership#join} does
   */
  public static Session join(
      Transports transports,
      MetadataClient metadata,
      RpcDispatcher dispatcher,
      Membership.Identity identity,
      @Nullable String otherName) {
    return join(transports, metadata, dispatcher, identity, otherName, null);
  }

  /**
   * @param resumption what the node keeps of an earlier process; null: nothing
   */
  public static Session join(
      Transports transports,
      MetadataClient metadata,
      RpcDispatcher dispatcher,
      Membership.Identity identity,
      @Nullable String otherName,
      @Nullable Resumption resumption) {
    dispatcher.connectCache(transports.lifetimes().add("recalls", new RecallHandler(metadata)));
    try {
      return new Session(
          transports, metadata, Membership.join(metadata, identity, resumption), identity.name());
    } catch (FsException e) {
      if (e.errno() != Errno.EEXIST || otherName == null) {
        throw e;
      }
      return new Session(
          transports,
          metadata,
          Membership.join(metadata, identity.named(otherName), resumption),
          otherName);
    }
  }

  /**
   * Lets this process prove to other hosts who it is, in its calls and in theirs. To be called
   * right after the join.
   *
   * @param memory accepts its one-sided connections
   */
  public void identify(RpcDispatcher dispatcher, FabricListener memory) {
    transports.calls().joinedAs(membership.member());
    dispatcher.joinedAs(membership.member(), memory);
  }

  public NodeId node() {
    return membership.node();
  }

  /** Opens the filesystem on these regions. */
  public RegionFileSystem openFiles(Regions regions, FsOptions options) {
    NodeLease lease =
        new NodeLease(membership::areLocksHeld, membership::lostLeases, membership::lostBeforeJoin);
    return transports
        .lifetimes()
        .add(
            "filesystem",
            new RegionFileSystem(
                transports.environment(), metadata, regions, node(), options, lease));
  }

  /**
   * Lets everything that is open so far wait for the service no longer than {@link #LAST_CALLS}
   * when it is closed.
   */
  public void limitLastCalls() {
    transports.lifetimes().add("last calls", () -> metadata.giveUpAfter(LAST_CALLS));
  }

  @Override
  public void close() {
    membership.close();
  }
}
