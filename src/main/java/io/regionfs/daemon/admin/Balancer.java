package io.regionfs.daemon.admin;

import io.regionfs.memory.placement.Balance;
import java.io.PrintWriter;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Moves files from full hosts to empty ones, until all are about equally full. */
public final class Balancer {
  private final Balance balance;

  /** Inodes, because a file may have several names. */
  private final Set<Long> moved = new HashSet<>();

  private Balancer(List<HostMessages.Host> all) {
    balance =
        new Balance(
            all.stream()
                .filter(host -> host.alive() && host.capacityBytes() > 0)
                .map(host ->
                    new Balance.Load(
                        host.id(), host.name(), host.capacityBytes(), host.usedBytes()))
                .toList());
  }

  /**
   * Returns when all moves have ended.
   *
   * @param tree the whole filesystem
   * @param err shows the progress, if it is a terminal
   */
  public static MoveOutcome run(TreeWalk tree, PrintWriter err) {
    Balancer balancer = new Balancer(tree.node().ask(ControlCommand.HOSTS).hosts());
    FileMover mover = new FileMover(tree.node(), err);
    List<UnavailablePath> unavailable = tree.forEach(found -> balancer.consider(found, mover));
    return mover.finish().plusBlocked(unavailable);
  }

  private void consider(TreeWalk.Found found, FileMover mover) {
    FileMessages.Entry file = found.entry();
    long bytes = file.bytes() / Math.max(1, file.stripeHosts().size());
    if (!moved.contains(file.inode())) {
      balance
          .choose(file::hasBytesAt, bytes)
          .ifPresent(move -> {
            moved.add(file.inode());
            mover.move(found, move.to().name(), move.from().id());
          });
    }
  }
}
