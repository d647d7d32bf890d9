package io.regionfs.cli.status;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.LibC;
import io.regionfs.cli.lookup.ChosenMount;
import io.regionfs.cli.lookup.ImpliedMount;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.OutputWidth;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.ActivityReply;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.monitor.WebPage;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.jobs.JobMount;
import io.regionfs.jobs.RemoteCluster;
import io.regionfs.jobs.RemoteMount;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Shows what the hosts of the cluster do, again and again. */
@Command(
    name = "top",
    sortOptions = false,
    description = {
      "Show the load of all hosts and the busiest files, live.",
      "%nShows each host's memory, request rates, throughput, latency and traffic with other"
          + " hosts. Also shows who holds a lock or waits, the busiest files and any problems. Press"
          + " h for help and q to quit. Without a terminal, it prints a table at each refresh.",
      "%nIn JSON, a host's memory is usedBytes plus cachedBytes, and its traffic is receivedBytes"
          + " and sentBytes. The caches' throughput is cacheReadBytes, diskReadBytes and"
          + " loadedBytes. Each of the 'files' has the hosts that store it (storedAt), and those"
          + " with a cached copy (cachedAt).%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs top",
      "  regionfs top -b -n 1                    one table",
      "  regionfs top --json -d 10 /mnt/regions  a line of JSON every 10 seconds"
    })
public final class TopCommand implements Callable<Integer> {
  public static final String HTTP = "--http";
  static final String PAGE_DATA = "--page-data";

  private static final double LEAST_SECONDS = 0.1;
  private static final double MOST_SECONDS = 3600;
  private static final int STDIN = 0;
  private static final int STDOUT = 1;

  @Spec private @Nullable CommandSpec spec;

  @Option(
      names = "-d",
      paramLabel = "SECONDS",
      description =
          "Seconds between refreshes. Rates are averaged over this time, up to 60 seconds."
              + " Default: ${DEFAULT-VALUE}.",
      defaultValue = "1")
  private String delay = "1";

  @Option(
      names = "-n",
      paramLabel = "COUNT",
      description = "Exit after this many refreshes. Default: run until interrupted.")
  private @Nullable Long count;

  @Option(names = "-b", description = "Print tables, even on a terminal.")
  private boolean batch;

  @Option(names = "--json", description = "Print one line of JSON at each refresh.")
  private boolean json;

  @Option(
      names = HTTP,
      paramLabel = "IP:PORT",
      description =
          "Serve the web page at this address instead, such as 127.0.0.1:7480, and print its URL.")
  private @Nullable String page;

  @Option(names = PAGE_DATA, hidden = true, description = "Used by --http on another host.")
  private boolean pageData;

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description = "A mount, or a path in it." + ImpliedMount.DEFAULT)
  private @Nullable Path directory;

  @Override
  public Integer call() throws IOException, InterruptedException {
    double seconds = checked();
    if (page != null || pageData) {
      servePage(Objects.requireNonNull(spec).commandLine());
      return ExitCodes.DONE;
    }
    RunningMounts.Entry node = ChosenMount.of(directory);
    boolean terminal =
        LibC.INSTANCE.isatty(STDIN) == 1 && LibC.INSTANCE.isatty(STDOUT) == 1 && !isDumb();
    if (batch || json || !terminal) {
      print(node, seconds);
    } else {
      try (TopScreen screen =
          new TopScreen(over -> Json.convert(ask(node, over), ActivityReply.class), seconds)) {
        screen.run(count == null ? 0 : count);
      }
    }
    return ExitCodes.DONE;
  }

  private void servePage(CommandLine command) throws IOException, InterruptedException {
    if (page == null) {
      TopPage.answer(new TopPage.OfNode(ChosenMount.of(directory).control()), command.getOut());
      return;
    }
    InetSocketAddress address;
    try {
      address = Addresses.http(page);
    } catch (IllegalArgumentException e) {
      throw new ParameterException(command, e.getMessage(), e);
    }
    List<Path> paths =
        Stream.ofNullable(directory).map(path -> path.toAbsolutePath().normalize()).toList();
    Optional<? extends RemoteMount> remote = RemoteCluster.of(paths);
    if (remote.isEmpty()) {
      remote = JobMount.of(paths, "top");
    }
    WebPage.Source data =
        remote.isPresent()
            ? new TopPage.OfCluster(remote.get(), paths)
            : new TopPage.OfNode(ChosenMount.of(directory).control());
    TopPage.serve(address, data, command.getOut());
  }

  private static boolean isDumb() {
    String type = System.getenv("TERM");
    return type == null || type.isEmpty() || type.equals("dumb");
  }

  private double checked() {
    try {
      if (count != null && count < 1) {
        throw new IllegalArgumentException("-n " + count + ": at least 1");
      }
      return seconds(delay);
    } catch (IllegalArgumentException e) {
      String text = String.valueOf(e.getMessage());
      throw spec == null ? e : new ParameterException(spec.commandLine(), text);
    }
  }

  /**
   * @throws IllegalArgumentException with a message for the user
   */
  static double seconds(String text) {
    double seconds = UserInput.time("the value", text, ChronoUnit.SECONDS).toMillis() / 1000.0;
    if (!(seconds >= LEAST_SECONDS && seconds <= MOST_SECONDS)) {
      throw new IllegalArgumentException("'" + text + "' is not between 0.1 and 3600 seconds");
    }
    return seconds;
  }

  private static Map<String, @Nullable Object> ask(RunningMounts.Entry node, long seconds) {
    return node.control()
        .askForJson(ControlCommand.ACTIVITY, new HostMessages.ActivityRequest(seconds, null));
  }

  private void print(RunningMounts.Entry node, double seconds) throws InterruptedException {
    if (spec == null) {
      return;
    }
    PrintWriter out = spec.commandLine().getOut();
    long left = count == null ? Long.MAX_VALUE : count;
    while (true) {
      Map<String, @Nullable Object> report = ask(node, Math.max(1, Math.round(seconds)));
      if (json) {
        out.println(Json.write(report));
      } else {
        TopTable.of(
                Json.convert(report, ActivityReply.class),
                TopTable.Order.REQUESTS,
                false,
                0,
                OutputWidth.ofOutput())
            .forEach(line -> out.println(line.text()));
      }
      left--;
      if (left == 0 || out.checkError()) { // checkError() flushes; it is true if nobody reads on
        return;
      }
      if (!json) {
        out.println();
      }
      TimeUnit.MILLISECONDS.sleep((long) (seconds * 1_000));
    }
  }
}
