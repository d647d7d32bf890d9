package io.regionfs.cli.meta;

import static io.regionfs.cli.output.Table.number;
import static io.regionfs.cli.output.Table.text;

import io.regionfs.base.model.SizeFormat;
import io.regionfs.cli.lookup.ImpliedMount;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.OutputWidth;
import io.regionfs.cli.output.Table;
import io.regionfs.cli.status.StatusText;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.NoSecretWarning;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.admin.MetaReplicaClient;
import io.regionfs.net.auth.RefusalReason;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.proto.ReplicaAddress;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Shows the replicas of a metadata service. */
@Command(
    name = "status",
    sortOptions = false,
    description = {
      "Show the replicas of a metadata service.",
      "%n'applied', 'log' and 'snapshot' are indexes in the Raft log: the last entry that"
          + " a replica has applied, has stored, and has in its snapshot. The exit code is 1 if"
          + " no replica answers, or if --verify finds a difference or cannot compare all"
          + " replicas.%n"
    })
final class MetaStatusCommand implements Callable<Integer> {
  @Mixin private final MetaReplicaAccess access = new MetaReplicaAccess();

  @Option(
      names = "--verify",
      description = "Compare checksums of the replicas' states at the same log index.")
  private boolean verify;

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean json;

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description = "A mount of the cluster; its secret is used." + ImpliedMount.DEFAULT)
  private @Nullable Path directory;

  @Override
  public Integer call() throws IOException, InterruptedException {
    return access.use(directory, this::show);
  }

  private int show(MetaReplicaClient replicas) throws InterruptedException {
    List<MetaReplicaClient.Answer> answers = replicas.status();
    boolean answered = answers.stream().anyMatch(answer -> answer.reply() != null);
    MetaReplicaComparison.@Nullable Result compared =
        verify ? MetaReplicaComparison.of(replicas) : null;
    PrintWriter out = access.out();
    if (json) {
      Map<String, @Nullable Object> report = report(answers);
      report.put("openToAll", areOpen(answers));
      if (compared != null) {
        report.put("verified", compared.equal());
        report.put("verification", compared.text());
      }
      out.println(Json.write(report));
    } else {
      print(answers, out);
      if (areOpen(answers)) {
        StatusText.line(
            out, "access", "OPEN to anyone who reaches the replicas: " + NoSecretWarning.ADVICE);
      }
      if (answers.stream().anyMatch(one -> one.reply() != null && one.reply().getEncryptsLog())) {
        StatusText.line(
            out,
            "access",
            "for hosts that know the cluster's secret; encrypted, except RPCs and file data on"
                + " RDMA devices");
      }
      if (compared != null) {
        StatusText.line(out, "verified", compared.text());
      }
    }
    out.flush();
    return answered && (compared == null || compared.equal()) ? ExitCodes.DONE : ExitCodes.FAILED;
  }

  /** Whether a replica has answered without a proof. */
  private boolean areOpen(List<MetaReplicaClient.Answer> answers) {
    return !access.hasSecret() && answers.stream().anyMatch(one -> one.reply() != null);
  }

  private static Map<String, @Nullable Object> report(List<MetaReplicaClient.Answer> answers) {
    Map<String, @Nullable Object> report = new LinkedHashMap<>();
    report.put("clusterId", clusterId(answers));
    report.put(
        "leader", MetaReplicaClient.leader(answers).map(leader -> (long) leader.id()).orElse(0L));
    report.put("term", term(answers));
    report.put("replicas", answers.stream().map(answer -> describe(answer, answers)).toList());
    return report;
  }

  private static String clusterId(List<MetaReplicaClient.Answer> answers) {
    return answers.stream()
        .map(MetaReplicaClient.Answer::reply)
        .filter(reply -> reply != null && !reply.getClusterId().isEmpty())
        .map(reply -> reply == null ? "" : reply.getClusterId())
        .distinct()
        .collect(Collectors.joining(","));
  }

  private static long term(List<MetaReplicaClient.Answer> answers) {
    return answers.stream()
        .mapToLong(answer -> answer.reply() == null ? 0 : answer.reply().getTerm())
        .max()
        .orElse(0);
  }

  private static Map<String, @Nullable Object> describe(
      MetaReplicaClient.Answer answer, List<MetaReplicaClient.Answer> all) {
    Map<String, @Nullable Object> one = new LinkedHashMap<>();
    AdministrationReply reply = answer.reply();
    one.put("id", (long) answer.id());
    one.put("address", Addresses.text(answer.address()));
    one.put("reachable", reply != null);
    one.put("role", role(answer, all));
    if (reply == null) {
      one.put("error", answer.error());
    } else {
      one.put("clusterId", reply.getClusterId());
      one.put("term", reply.getTerm());
      one.put("leader", (long) reply.getLeader());
      one.put("appliedIndex", reply.getAppliedIndex());
      one.put("lastLogIndex", reply.getLastLogIndex());
      one.put("snapshotIndex", reply.getSnapshotIndex());
      one.put("logBytes", reply.getLogBytes());
      one.put("encryptsLog", reply.getEncryptsLog());
      one.put("trouble", reply.getTrouble());
      one.put("version", reply.getVersion());
    }
    return one;
  }

  private static String role(MetaReplicaClient.Answer answer, List<MetaReplicaClient.Answer> all) {
    if (answer.reply() == null) {
      return "unknown";
    }
    if (answer.reply().getClusterId().isEmpty()) {
      return "waiting";
    }
    boolean member =
        MetaReplicaClient.voters(all).stream()
            .map(ReplicaAddress::getId)
            .anyMatch(voter -> voter == answer.id());
    if (!member) {
      return "no member";
    }
    return answer.leads() ? "leader" : "follower";
  }

  /** A replica that refuses the secret is not down. */
  private static String whyUnknown(List<MetaReplicaClient.Answer> answers) {
    return Arrays.stream(RefusalReason.values())
        .map(RefusalReason::toClient)
        .filter(why -> answers.stream().anyMatch(answer -> answer.error().contains(why)))
        .findFirst()
        .map(why -> "(not known: the service refuses this command; " + why + ")")
        .orElse("(not known: no replica answers)");
  }

  private static void print(List<MetaReplicaClient.Answer> answers, PrintWriter out) {
    String cluster = clusterId(answers);
    boolean answered = answers.stream().anyMatch(answer -> answer.reply() != null);
    String without = answered ? "(not founded)" : whyUnknown(answers);
    StatusText.line(out, "cluster", cluster.isEmpty() ? without : cluster);
    StatusText.line(
        out,
        "leader",
        MetaReplicaClient.leader(answers)
                .map(leader -> "replica " + leader.id() + " at " + Addresses.text(leader.address()))
                .orElse(answered ? "none" : "not known")
            + ", term "
            + term(answers));
    for (MetaReplicaClient.Answer answer : answers) {
      AdministrationReply reply = answer.reply();
      String trouble = reply == null ? "does not answer: " + answer.error() : reply.getTrouble();
      if (!trouble.isEmpty()) {
        StatusText.line(
            out, "PROBLEM", "replica at " + Addresses.text(answer.address()) + ": " + trouble);
      }
    }
    out.println();
    table(answers).lines(OutputWidth.ofOutput()).forEach(out::println);
  }

  private static Table table(List<MetaReplicaClient.Answer> answers) {
    Table table =
        new Table(
            text("id"),
            text("address"),
            text("role"),
            number("term").optional(3),
            number("applied"),
            number("log").optional(4),
            number("snapshot").optional(1),
            number("log size").optional(2),
            text("version"));
    for (MetaReplicaClient.Answer answer : answers) {
      AdministrationReply reply = answer.reply();
      String id = answer.id() == 0 ? "?" : Integer.toString(answer.id());
      String address = Addresses.text(answer.address());
      if (reply == null) {
        table.row(id, address, "no answer");
      } else {
        table.row(
            id,
            address,
            role(answer, answers),
            reply.getTerm(),
            reply.getAppliedIndex(),
            reply.getLastLogIndex(),
            reply.getSnapshotIndex(),
            SizeFormat.format(reply.getLogBytes()),
            StatusText.version(reply.getVersion()));
      }
    }
    return table;
  }
}
