package io.regionfs.cli;

import io.regionfs.admin.CommandException;
import io.regionfs.daemon.ControlClient;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Moves files from full hosts to empty ones. */
@Command(
    name = "balance",
    sortOptions = false,
    description = {
      "Move files until the memory of all hosts is about equally full.",
      "%nPrograms can use the files meanwhile. If the command is interrupted, run it again.%n"
    })
final class BalanceCommand implements Callable<Integer> {
  /** A host may be this part of its memory fuller or emptier than the others. */
  private static final double TOLERANCE = 0.02;

  @Spec private @Nullable CommandSpec spec;

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description = "Where RegionFS is mounted. Default: the only mount.")
  private @Nullable Path directory;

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

  @Override
  public Integer call() {
    MountedPath root = MountedPath.ofDirectory(StatusCommand.chosen(directory).mountPoint());
    find(root);
    PrintWriter err = Objects.requireNonNull(spec).commandLine().getErr();
    FileMover mover = new FileMover(root.node(), err);
    TreeWalk.below(root, found -> consider(found, mover));
    mover.finish();
    mover.printFailures();
    PrintWriter out = spec.commandLine().getOut();
    out.println(MoveCommand.summary(mover.files(), mover.bytes()) + " moved");
    out.flush();
    if (mover.failed() > 0) {
      throw new CommandException(mover.failed() + " files stay where they are");
    }
    return Main.DONE;
  }

  private void find(MountedPath root) {
    Map<String, ?> answer =
        ControlClient.ask(root.node(), Map.of("command", "hosts"), StatusCommand.DEADLINE);
    List<Map<?, ?>> lenders = new ArrayList<>();
    long capacity = 0;
    long used = 0;
    for (Object one : StatusText.list(answer, "hosts")) {
      if (one instanceof Map<?, ?> host && lends(host)) {
        lenders.add(host);
        capacity += StatusText.number(host, "capacityBytes");
        used += StatusText.number(host, "usedBytes");
      }
    }
    for (Map<?, ?> host : lenders) {
      long lent = StatusText.number(host, "capacityBytes");
      long share = Math.round((double) lent / capacity * used);
      long surplus = StatusText.number(host, "usedBytes") - share;
      String name = String.valueOf(host.get("name"));
      hosts.add(new Host(StatusText.number(host, "id"), name, lent, surplus));
    }
  }

  private static boolean lends(Map<?, ?> host) {
    return Boolean.TRUE.equals(host.get("alive")) && StatusText.number(host, "capacityBytes") > 0;
  }

  /**
   * Moves the bytes that the fullest of a file's hosts has, if that host is too full and another
   * one will still be emptier afterwards.
   */
  private void consider(TreeWalk.Found found, FileMover mover) {
    long bytes = found.bytes() / Math.max(1, found.stripeHosts().size());
    Host source = null;
    Host target = null;
    for (Host host : hosts) {
      if (!found.hasBytesAt(host.id)) {
        target = target == null || host.surplus < target.surplus ? host : target;
      } else if (host.surplus > host.tolerated) {
        source = source == null || host.surplus > source.surplus ? host : source;
      }
    }
    if (source != null
        && target != null
        && bytes > 0
        && bytes <= Math.min(source.surplus, -target.surplus)
        && moved.add(found.inode())) {
      source.surplus -= bytes;
      target.surplus += bytes;
      MoveCommand.move(mover, found, target.name, source.id);
    }
  }
}
