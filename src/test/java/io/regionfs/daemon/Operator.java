package io.regionfs.daemon;

import io.regionfs.admin.FileMessages;
import io.regionfs.admin.MoveMessages;
import io.regionfs.admin.QuotaMessages;
import io.regionfs.client.Transports;
import io.regionfs.meta.MetadataClient;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.threads.Environment;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Does for tests what the commands ask of a node. */
public final class Operator {
  private static final Duration PAUSE = Duration.ofMillis(100);

  private final Environment environment;
  private final RpcTransport calls;
  private final MetadataClient metadata;
  private final MoveControl moves;

  public Operator(Transports transports, List<InetSocketAddress> service) {
    environment = transports.environment();
    calls = transports.calls();
    metadata = transports.metadata(service);
    moves = new MoveControl(environment, metadata, calls, () -> false);
  }

  /** A client that is no node, and has no cache. */
  public MetadataClient metadata() {
    return metadata;
  }

  /** Returns the hosts that have not heard of it. */
  public List<String> limitBytes(InodeId directory, long bytes) {
    return quotas()
        .set(new QuotaMessages.SetLimits(null, bytes, null, directory.value()))
        .unaware();
  }

  QuotaControl quotas() {
    return new QuotaControl(environment, metadata, calls, "/");
  }

  /** As {@code regionfs quota check}. */
  public QuotaMessages.Checked checkQuotas() {
    return quotas().check(new QuotaMessages.Check(false));
  }

  /** The same with {@code --repair}. */
  public void repairQuotas() {
    var unused = quotas().check(new QuotaMessages.Check(true));
  }

  /** As {@code regionfs move}. The last report says how it has ended. */
  public List<MoveMessages.Report> move(InodeId file, NodeId from, String to)
      throws InterruptedException {
    List<MoveMessages.Report> reports = new ArrayList<>();
    long ticket = environment.random().nextLong();
    long begun = 0;
    while (true) {
      var move = new MoveMessages.Move(file.value(), ticket, to, from.value(), begun);
      MoveMessages.Report report = moves.move(new MoveMessages.Moves(List.of(move))).files().get(0);
      reports.add(report);
      if (report.finished()) {
        return reports;
      }
      begun = report.from();
      environment.sleep(PAUSE);
    }
  }

  /** As {@code regionfs check}: how many backups of the file differ from their primary. */
  public long differentBackups(InodeId file) {
    RegionReporter reporter = new RegionReporter(metadata, calls, NodeId.NONE, "");
    long different = 0;
    long on = 0;
    do {
      FileMessages.Compared compared =
          reporter.checkCopies(new FileMessages.Compare(file.value(), on));
      different += compared.different();
      on = compared.on();
    } while (on != 0);
    return different;
  }
}
