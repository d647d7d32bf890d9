package io.regionfs.admin;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Moves files from full hosts to empty ones, until all are about equally full. */
public final class Balancer {
  /** A host may be this part of its memory fuller or emptier than the others. */
  private static final double TOLERANCE = 0.02;

  /** The hosts that lend memory. */
  private final List<Host> hosts = new ArrayList<>();

  /** Inodes, because a file may have several names. */
  private final Set<Long> moved = new HashSet<>();

  /** A host, with how many bytes it should give away; negative: it should get them. */
  private static final class Host {
    private final long id;
    private final String name;
    private final long tolerated;
    private long surplus;

    private Host(long id, String name, long capacity, long surplus) {
      this.id = id;
      this.name = name;
      this.tolerated = (long) (capacity * TOLERANCE);
      this.surplus = surplus;
    }
  }

  private Balancer(List<HostMessages.Host> all) {
    List<HostMessages.Host> lenders =
        all.stream().filter(host -> host.alive() && host.capacityBytes() > 0).toList();
    long capacity = lenders.stream().mapToLong(HostMessages.Host::capacityBytes).sum();
    long used = lenders.stream().mapToLong(HostMessages.Host::usedBytes).sum();
    for (HostMessages.Host host : lenders) {
      long share = Math.round((double) host.capacityBytes() / capacity * used);
      hosts.add(new Host(host.id(), host.name(), host.capacityBytes(), host.usedBytes() - share));
    }
  }

  /**
   * Returns when all moves have ended.
   *
   * @param tree the whole filesystem
   * @param out where the result is printed
   * @param err where failures are printed, and the progress if it is a terminal
   * @throws CommandException if a move has failed
   */
  public static void run(TreeWalk tree, PrintWriter out, PrintWriter err) {
    Balancer balancer = new Balancer(tree.node().ask(ControlCommand.HOSTS).hosts());
    FileMover mover = new FileMover(tree.node(), err);
    tree.forEach(found -> balancer.consider(found, mover));
    mover.finish();
    mover.printFailures();
    out.println(FileMover.summary(mover.files(), mover.bytes()) + " moved");
    out.flush();
    if (mover.failed() > 0) {
      throw new CommandException(mover.failed() + " files stay where they are");
    }
  }

  /**
   * Moves the bytes that the fullest of a file's hosts has, if that host is too full and another
   * one will still be emptier afterwards.
   */
  private void consider(TreeWalk.Found found, FileMover mover) {
    FileMessages.Entry file = found.entry();
    long bytes = file.bytes() / Math.max(1, file.stripeHosts().size());
    Host source = null;
    Host target = null;
    for (Host host : hosts) {
      if (!file.hasBytesAt(host.id)) {
        target = target == null || host.surplus < target.surplus ? host : target;
      } else if (host.surplus > host.tolerated) {
        source = source == null || host.surplus > source.surplus ? host : source;
      }
    }
    if (source != null
        && target != null
        && bytes > 0
        && bytes <= Math.min(source.surplus, -target.surplus)
        && moved.add(file.inode())) {
      source.surplus -= bytes;
      target.surplus += bytes;
      mover.move(found, target.name, source.id);
    }
  }
}
