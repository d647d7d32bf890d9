package io.regionfs.metadata.server.members;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.server.term.NodeCalls;
import io.regionfs.metadata.server.term.Passes;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.Namespace.Unsettled;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.EndLapsedWrites;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Settle;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Settles files whose writer disappeared without reporting their size, times and memory, which only
 * the home knows. A pass looks for such files when a term begins and when a node joins or leaves.
 * It asks each file's home and proposes the answer as a command. If a home does not answer, its
 * files are tried again while it is a member, and when it joins. A file whose writer ended before
 * the home had made the region is settled as empty. A file that programs at its home use by
 * passthrough is tried again later: they can write without their node, and a settled file is
 * leased.
 *
 * <p>A writer that has only lost its lease may still write. So a pass first asks the hosts of such
 * nodes whether their processes have ended.
 *
 * <p>The answer is proposed only if nobody has opened the file since before the home was asked.
 */
public final class OrphanReconciler implements Passes.Work {
  private static final Logger LOG = LoggerFactory.getLogger(OrphanReconciler.class);
  private static final Duration ATTEMPT = Duration.ofSeconds(1);

  /** A node that has just joined answers no calls yet. */
  private static final long FIRST_PAUSE_MILLIS = 100;

  private static final long LONGEST_PAUSE_MILLIS = 30_000;

  /** The number of inodes that one event examines. */
  private static final int SLICE = 10_000;

  private final TermEventLoop term;
  private final Proposals proposals;
  private final NodeCalls nodes;
  private final LapseFence lapses;
  private final LongPredicate opening;
  private final Passes passes;

  /** Files that are to be settled when their holder has returned them. */
  private final Set<Long> delegated = new HashSet<>();

  /** Files that a close has left unsettled. Each brings one pass, until it is written again. */
  private final Set<Long> closed = new HashSet<>();

  /** Hosts that have not answered in this pass. */
  private final Set<Integer> silent = new HashSet<>();

  /** Whether this pass has met a file in passthrough, or has got an answer that may be outdated. */
  private boolean postponed;

  private int settled;
  private long nextInode;

  private long pauseMillis = FIRST_PAUSE_MILLIS;

  /** The inode that is being settled; 0 if a node has opened it since. */
  private long watched;

  /**
   * @param opening whether a command that opens this inode is in progress
   */
  public OrphanReconciler(
      TermEventLoop term, Proposals proposals, NodeCalls nodes, LongPredicate opening) {
    this.term = term;
    this.proposals = proposals;
    this.nodes = nodes;
    this.lapses = new LapseFence(term.names(), proposals, nodes);
    this.opening = opening;
    this.passes = new Passes(term, this);
  }

  /** Has a pass begin soon. */
  public void look() {
    passes.soon();
  }

  /** Called when a command was applied. Those of a journal count like any other. */
  public void applied(Operation operation) {
    operation.getDelegated().getCommandsList().forEach(command -> applied(command.getOperation()));
    boolean opened = operation.hasOpen() && operation.getOpen().getInode() == watched;
    if (opened || operation.hasDelegated() || operation.hasMoveFile()) {
      watched = 0;
    }
    if (operation.getOpen().getWrite()) {
      closed.remove(operation.getOpen().getInode());
    }
    if (operation.hasChangeLayout()) { // the next home may know what the last has lost
      closed.remove(operation.getChangeLayout().getInode());
      lookSoonFor(operation.getChangeLayout().getInode());
    }
    if (operation.hasClose()) {
      lookSoonFor(operation.getClose().getInode());
    }
    operation.getCloseFiles().getClosesList().forEach(close -> lookSoonFor(close.getInode()));
    operation.getCloses().getClosesList().forEach(close -> lookSoonFor(close.getInode()));
    if (operation.hasEndLapsedWrites() || operation.hasForgetNode()) {
      look();
    }
    if (operation.getDelegated().getReturnedCount()
                + operation.getDelegated().getReturnedInodesCount()
            > 0
        && delegated.removeIf(file -> !isDelegated(file))) {
      look();
    }
  }

  /**
   * A writer may have got no answer from the home, or have overlapped others. First, other writers
   * may settle the file.
   */
  private void lookSoonFor(long file) {
    if (awaitsSettling(file) && closed.add(file)) {
      term.schedule(
          ATTEMPT,
          () -> {
            if (awaitsSettling(file)) {
              look();
            } else {
              closed.remove(file);
            }
          });
    }
  }

  private boolean awaitsSettling(long file) {
    return !term.names().unsettled(file, 1).isEmpty();
  }

  private boolean isDelegated(long file) {
    return term.names().inodes().delegations().isDelegated(file);
  }

  @Override
  public CompletableFuture<Void> beginPass(boolean asked) {
    pauseMillis = asked ? FIRST_PAUSE_MILLIS : Math.min(pauseMillis * 3 / 2, LONGEST_PAUSE_MILLIS);

    silent.clear();
    postponed = false;
    settled = 0;
    nextInode = 1;
    long last = term.names().lastInode();
    absentWriters().forEach(this::probe);
    return term.repeat(() -> settleSlice(last));
  }

  private List<Nodes.Member> absentWriters() {
    return term.names().nodes().all().stream()
        .filter(node -> !node.isLiving() && term.names().nodes().hasLapsedWrites(node.id()))
        .toList();
  }

  /** The pass does not wait for the answer: the command brings another one. */
  private void probe(Nodes.Member writer) {
    EndLapsedWrites end = writer.endOfLapsedWrites();
    var _ =
        nodes
            .nobodyListens(writer.identity(), ATTEMPT)
            .thenCompose(
                dead -> dead ? lapses.fenceAndEnd(end) : CompletableFuture.completedFuture(false))
            .thenAccept(ended -> {
              if (ended && writer.identity().getProgram()) {
                proposals.proposeUnanswered(
                    Operation.newBuilder().setForgetNode(writer.id()).build());
              }
            });
  }

  /** Yields whether inodes are left. */
  private CompletableFuture<Boolean> settleSlice(long last) {
    List<Unsettled> files = term.names().unsettled(nextInode, SLICE);
    nextInode += SLICE;
    return term.forEach(files, this::settle)
        .thenCompose(done ->
            nextInode > last
                ? CompletableFuture.completedFuture(false)
                : term.pause(Duration.ZERO).thenApply(over -> true));
  }

  @Override
  public @Nullable Duration endPass(@Nullable Throwable failure) {
    if (failure != null) {
      LOG.error("Could not settle files whose writers are gone", failure);
    }
    if (settled > 0) {
      LOG.info("{} files whose writers are gone were settled", settled);
    }
    boolean again =
        postponed
            || !absentWriters().isEmpty()
            || silent.stream().anyMatch(term.names().nodes()::isLiving);
    return again ? Duration.ofMillis(pauseMillis) : null;
  }

  private CompletableFuture<Void> settle(Unsettled file) {
    watched = file.inode();
    if (silent.contains(file.home()) || !isUnsettled(file)) {
      return CompletableFuture.completedFuture(null);
    }
    if (isDelegated(file.inode())) {
      delegated.add(file.inode());
      return CompletableFuture.completedFuture(null);
    }
    Query query = Query.newBuilder().setAttributesOf(file.inode()).build();
    Attributes known = term.names().query(query).getAttributes();
    List<Reply> others = new ArrayList<>();
    List<Integer> otherHosts =
        ProtoConversions.layout(known).primaries().stream()
            .map(NodeId::value)
            .filter(host -> host != known.getHome())
            .toList();
    return stat(file.home(), known)
        .thenApply(reply -> reply.flatMap(one -> firstPart(one, known)))
        .thenCompose(first ->
            term.forEach(
                    first.isPresent() ? otherHosts : List.of(),
                    host -> stat(host, known).thenAccept(one -> one.ifPresent(others::add)))
                .thenRun(() -> {
                  if (first.isPresent() && others.size() == otherHosts.size()) {
                    propose(file, first.get(), others);
                  }
                }));
  }

  /** Empty if the host cannot tell now. */
  private CompletableFuture<Optional<Reply>> stat(int host, Attributes file) {
    if (silent.contains(host)) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    HomeCall.Builder stat =
        HomeCall.newBuilder()
            .setInode(file.getInode())
            .setStat(Ping.getDefaultInstance())
            .setMaybeUnwritten(file.getSize() == 0 && file.getCopiesCount() == 0);
    return nodes
        .call(host, Request.newBuilder().setHome(stat), ATTEMPT)
        .thenApply(reply -> {
          if (reply.isEmpty()) {
            silent.add(host);
          } else if (reply.get().getErrno() != 0 && !reply.get().hasNotPrimary()) {
            postponed = true; // for example, until buffered writes are delivered
            return Optional.<Reply>empty();
          }
          return reply;
        });
  }

  /** What the home has said; empty if the file cannot be settled by that. */
  private Optional<Settle> firstPart(Reply reply, Attributes file) {
    if (reply.getHome().getDirect()) {
      postponed = true;
      return Optional.empty();
    }
    boolean unwritten = reply.getHome().hasUnwritten();
    if (reply.getErrno() != 0 || !(unwritten || reply.getHome().hasStat())) {
      LOG.debug("Inode {} cannot be settled: {}", file.getInode(), reply.getDetail());
      return Optional.empty();
    }
    return Optional.of(
        unwritten
            ? Settle.newBuilder().setMtime(file.getMtime()).setCtime(file.getCtime()).build()
            : reply.getHome().getStat());
  }

  /** Adds the memory and the times of the file's other parts, except lost ones. */
  private void propose(Unsettled file, Settle first, List<Reply> others) {
    RegionStat all = ProtoConversions.regionStat(first);
    for (Reply other : others) {
      if (other.getHome().hasStat()) {
        all = all.withOtherPart(ProtoConversions.regionStat(other.getHome().getStat()));
      }
    }
    if (!opening.test(file.inode()) && isUnsettled(file) && watched == file.inode()) {
      settled++;
      closed.remove(file.inode());
      proposals.proposeUnanswered(
          Operation.newBuilder()
              .setSettle(ProtoConversions.settle(new InodeId(file.inode()), all))
              .build());
    } else if (awaitsSettling(file.inode())) {
      postponed = true;
    }
  }

  private boolean isUnsettled(Unsettled file) {
    return term.names().unsettled(file.inode(), 1).contains(file);
  }
}
