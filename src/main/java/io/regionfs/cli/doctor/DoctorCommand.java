package io.regionfs.cli.doctor;

import io.regionfs.cli.options.DiskCacheCheck;
import io.regionfs.cli.options.FabricOptions;
import io.regionfs.cli.options.WrongUsage;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.OutputWidth;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.doctor.Doctor;
import io.regionfs.daemon.doctor.FabricCheck;
import io.regionfs.daemon.doctor.Finding;
import io.regionfs.jobs.StepNamespaces;
import io.regionfs.net.verbs.disni.FabricRequest;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Checks whether this machine has what RegionFS needs. */
@Command(
    name = "doctor",
    sortOptions = false,
    description = {
      "Check that this host can run RegionFS.",
      "%nEach failed check says how to fix the problem. With --fabric, --rdma-device or"
          + " --listen, it also checks that a mount with these options would find its device. The"
          + " exit code is 1 if a mount would fail.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs doctor",
      "  regionfs doctor --fabric verbs --listen 10.0.0.1"
    })
public final class DoctorCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Mixin private final FabricOptions fabric = new FabricOptions();

  @Option(
      names = "--listen",
      paramLabel = "IP[:PORT]",
      description = "The address at which a mount would listen.")
  private @Nullable String listen;

  @Option(
      names = "--disk-cache",
      paramLabel = "DIR",
      description = "The directory that a mount would use as its disk cache.")
  private @Nullable Path diskCache;

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean json;

  @Override
  public Integer call() throws IOException, InterruptedException {
    FabricRequest request = fabric.request();
    InetSocketAddress address = address();
    List<Finding> findings = new ArrayList<>(Doctor.ofThisMachine().examine());
    if (address != null || request.insists()) {
      findings.addAll(FabricCheck.examine(request, address));
    }
    if (diskCache != null) {
      findings.add(DiskCacheCheck.examine(diskCache.toAbsolutePath().normalize()));
    }
    StepNamespaces.examine().ifPresent(findings::add);
    findings.add(SecretCheck.examine(fabric, address));
    boolean failed = findings.stream().anyMatch(f -> f.verdict() == Finding.Verdict.FAIL);
    if (spec != null) {
      PrintWriter out = spec.commandLine().getOut();
      if (json) {
        out.println(Json.write(report(findings, failed)));
      } else {
        print(findings, out);
      }
      out.flush();
    }
    if (failed && !json) {
      throw new CommandException("a mount would fail here: the lines with 'fail' say why");
    }
    return failed ? ExitCodes.FAILED : ExitCodes.DONE;
  }

  private @Nullable InetSocketAddress address() {
    try {
      return listen == null ? null : Addresses.listen(listen);
    } catch (IllegalArgumentException e) {
      throw WrongUsage.of(spec, e.getMessage());
    }
  }

  private static Map<String, Object> report(List<Finding> findings, boolean failed) {
    Map<String, Object> report = new LinkedHashMap<>();
    report.put("usable", !failed);
    report.put(
        "checks",
        findings.stream()
            .map(finding -> {
              Map<String, Object> check = new LinkedHashMap<>();
              check.put("check", finding.check());
              check.put("verdict", word(finding));
              check.put("found", finding.found());
              check.put("advice", finding.advice());
              return check;
            })
            .toList());
    return report;
  }

  private static void print(List<Finding> findings, PrintWriter out) {
    OutputWidth outputWidth = OutputWidth.ofOutput();
    for (Finding finding : findings) {
      outputWidth
          .wrap("%-4s  %-12s ".formatted(word(finding), finding.check()), finding.found())
          .forEach(out::println);
      if (!finding.advice().isEmpty()) {
        outputWidth.wrap("      %-12s → ".formatted(""), finding.advice()).forEach(out::println);
      }
    }
  }

  private static String word(Finding finding) {
    return finding.verdict().name().toLowerCase(Locale.ROOT);
  }
}
