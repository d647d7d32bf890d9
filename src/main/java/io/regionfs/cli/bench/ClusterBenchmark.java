package io.regionfs.cli.bench;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.RawNames;
import io.regionfs.cli.bench.DirectoryBenchmark.Load;
import io.regionfs.cli.bench.DirectoryBenchmark.Step;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.HostMessages.Host;
import io.regionfs.daemon.admin.Platform;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.metadata.Metadata;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Measures and verifies the transfers between this host and each other one, in turn. */
final class ClusterBenchmark {
  private static final List<Step> STEPS =
      List.of(Step.WRITE_LARGE, Step.READ_LARGE, Step.READ_RANDOM, Step.WRITE_RANDOM);
  private static final Duration SHORTEST_STEP = Duration.ofMillis(250);

  private final MountedPath directory;
  private final Load load;
  private final Consumer<String> progress;

  /**
   * @param load whose time for a step is shared among the hosts
   */
  ClusterBenchmark(MountedPath directory, Load load, Consumer<String> progress) {
    this.directory = directory;
    this.load = load;
    this.progress = progress;
  }

  ClusterReport run() throws InterruptedException {
    var node = directory.node().control();
    Platform platform = node.ask(ControlCommand.PLATFORM);
    HostMessages.Hosts cluster = node.ask(ControlCommand.HOSTS);
    String self =
        Objects.requireNonNullElseGet(
            cluster.self(), () -> node.ask(ControlCommand.STATUS).node().name());
    List<Host> others =
        cluster.hosts().stream()
            .filter(host -> !host.program() && !host.name().equals(self))
            .toList();
    long usable = others.stream().filter(host -> obstacle(host) == null).count();
    if (usable == 0) {
      throw new CommandException(
          "no other host can take a file: see "
              + CommandHints.command("host", "list", directory.node().mountPoint()));
    }
    Duration stepTime = Collections.max(List.of(SHORTEST_STEP, load.stepTime().dividedBy(usable)));
    List<ClusterReport.Peer> peers = new ArrayList<>();
    for (Host host : others) {
      progress.accept("host %s (%s of %s)".formatted(host.id(), peers.size() + 1, others.size()));
      String obstacle = obstacle(host);
      if (obstacle == null) {
        peers.add(measure(host, stepTime));
      } else if (host.alive() || host.drained()) {
        peers.add(ClusterReport.Peer.ofSkipped(host.id(), obstacle));
      } else {
        peers.add(ClusterReport.Peer.ofFailed(host.id(), obstacle));
      }
    }
    return new ClusterReport(
        platform, ClusterReport.cardOf(platform.device()), load.threads(), peers);
  }

  private @Nullable String obstacle(Host host) {
    if (!host.alive()) {
      return "it is down";
    }
    if (host.drained() || host.readOnly()) {
      return host.drained() ? "it is drained" : "it is read-only";
    }
    return room(host) < CheckedFile.BLOCK ? "it has too little free memory" : null;
  }

  /** For each thread. Other hosts' files do not get a host's last sixteenth. */
  private long room(Host host) {
    return (host.capacityBytes() / 16 * 15 - host.usedBytes()) / 4 / load.threads();
  }

  @SuppressWarnings("try") // close may be interrupted
  private ClusterReport.Peer measure(Host host, Duration stepTime) throws InterruptedException {
    Load share = new Load(load.threads(), Math.min(load.bytes(), room(host)), stepTime, true);
    try (DirectoryBenchmark benchmark = prepare(share)) {
      placeOnlyAt(host, benchmark.root());
      List<DirectoryBenchmark.Figures> steps = new ArrayList<>();
      for (Step step : STEPS) {
        steps.add(benchmark.run(step).figures());
      }
      long verified = benchmark.verify();
      for (Path file : benchmark.largeFiles()) {
        if (!host.name().equals(MountedPath.attribute(file, Metadata.HOME))) {
          throw new IOException("it did not take the file, so it is full or does not answer");
        }
      }
      return new ClusterReport.Peer(host.id(), steps, verified, null, null);
    } catch (IOException e) {
      return ClusterReport.Peer.ofFailed(host.id(), DefaultDirectories.reason(e));
    }
  }

  /** A failure here is no fault of the other host. */
  private DirectoryBenchmark prepare(Load share) {
    try {
      return DirectoryBenchmark.in(directory.path(), share);
    } catch (IOException e) {
      throw new CommandException(directory.path() + ": " + DefaultDirectories.reason(e), e);
    }
  }

  private static void placeOnlyAt(Host host, Path files) throws IOException {
    String path = RawNames.of(files.toString());
    for (String inherited : List.of(Metadata.STRIPE, Metadata.SEALED)) {
      if (MountedPath.attribute(files, inherited) != null) {
        AtSyscalls.removeXattr(AtSyscalls.AT_FDCWD, path, "user." + inherited);
      }
    }
    set(path, Metadata.REPLICAS, "1");
    set(path, Metadata.HOME, host.name());
  }

  private static void set(String path, String attribute, String value) throws IOException {
    AtSyscalls.setXattr(
        AtSyscalls.AT_FDCWD, path, "user." + attribute, value.getBytes(StandardCharsets.UTF_8));
  }
}
