package io.regionfs.cli.bench;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.cli.bench.DirectoryBenchmark.Figures;
import io.regionfs.cli.output.OutputWidth;
import io.regionfs.cli.output.Table;
import io.regionfs.daemon.admin.Platform;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The result of {@code bench --cluster}. It is meant to be published, so it has no host's name,
 * address or path.
 *
 * @param card what the kernel tells of the RDMA device
 */
record ClusterReport(Platform platform, List<String> card, long threads, List<Peer> hosts) {

  /**
   * @param steps none if the host was skipped or has failed
   * @param skipped the reason, as is {@code failure}
   */
  record Peer(
      long id,
      List<Figures> steps,
      long verifiedBytes,
      @Nullable String skipped,
      @Nullable String failure) {
    static Peer ofSkipped(long id, String reason) {
      return new Peer(id, List.of(), 0, reason, null);
    }

    static Peer ofFailed(long id, String reason) {
      return new Peer(id, List.of(), 0, null, reason);
    }
  }

  /** Source: Documentation/ABI/stable/sysfs-class-infiniband of Linux. */
  static List<String> cardOf(Platform.Device device) {
    Path top = Path.of("/sys/class/infiniband", device.name());
    return Stream.of(
            fact("model", top.resolve("hca_type")),
            fact("firmware", top.resolve("fw_ver")),
            fact("link", top.resolve("ports/" + device.port() + "/rate")))
        .flatMap(Optional::stream)
        .toList();
  }

  private static Optional<String> fact(String label, Path file) {
    try {
      String value = Files.readString(file).strip();
      return value.isEmpty() ? Optional.empty() : Optional.of(label + " " + value);
    } catch (IOException e) {
      return Optional.empty(); // not every driver has it
    }
  }

  long failures() {
    return hosts.stream().filter(host -> host.failure != null).count();
  }

  void print(PrintWriter out) {
    out.printf(
        "RegionFS %s, Java %s, compiler %s%n",
        platform.version(), platform.java(), platform.compiler());
    out.printf(
        "kernel: Linux %s, %s, requests by %s%n",
        platform.kernel(), CountFormat.of(platform.processors(), "CPU"), platform.requests());
    out.println("device: " + device());
    if (!card.isEmpty()) {
      out.println("card:   " + String.join(", ", card));
    }
    out.printf(
        "%n%s, O_DIRECT. Throughput for 1 MiB; latency for 4 KiB, as median (99 %%).%n",
        CountFormat.of(threads, "thread"));
    Table table =
        new Table(
            Stream.of("host", "write MiB/s", "read MiB/s", "read µs", "write µs", "verified")
                .map(Table::number)
                .toArray(Table.Column[]::new));
    List<String> notes = new ArrayList<>();
    for (Peer host : hosts) {
      List<Figures> steps = host.steps;
      if (steps.isEmpty()) {
        notes.add(
            "host "
                + host.id
                + (host.failure == null
                    ? " was skipped: " + host.skipped
                    : " FAILED: " + host.failure));
      } else {
        table.row(
            host.id,
            rate(steps.get(0)),
            rate(steps.get(1)),
            latency(steps.get(2)),
            latency(steps.get(3)),
            SizeFormat.format(host.verifiedBytes));
      }
    }
    table.lines(OutputWidth.PIPE).forEach(out::println);
    notes.forEach(out::println);
  }

  private String device() {
    Platform.Device device = platform.device();
    if (device.port() == 0) {
      return "none, software over " + (device.encrypted() ? "encrypted TCP" : "TCP");
    }
    return "%s port %s, %s, MTU %s, locked memory %s%s"
        .formatted(
            device.name(),
            device.port(),
            device.transport(),
            device.mtu(),
            device.lockedMemory(),
            device.onDemandPaging() ? ", paging on demand" : "");
  }

  private static String rate(Figures step) {
    return "%,.1f".formatted(step.bytesPerSecond() / (1 << 20));
  }

  private static String latency(Figures step) {
    return "%,.0f (%,.0f)".formatted(step.medianMicros(), step.percentile99Micros());
  }
}
