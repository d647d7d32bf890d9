package io.regionfs.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.client.Transports;
import io.regionfs.daemon.admin.CachedCopyMessages;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.daemon.admin.MoveMessages;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.simulation.NodeHost;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Does for tests what the commands ask of a node. */
public final class Operator {
  private static final Duration PAUSE = Duration.ofMillis(100);

  private final Environment environment;
  private final RpcTransport calls;
  private final MetadataClient metadata;
  private final MoveControl moves;
  private final CachedCopyControl cachedCopyControl;

  @SuppressWarnings("MustBeClosedChecker") // the lifetimes close it
  public Operator(Transports transports, List<InetSocketAddress> service) {
    environment = transports.environment();
    calls = transports.calls();
    metadata = transports.metadata(service);

    RemoteRegions peers =
        new RemoteRegions(
            environment, metadata, transports.fabric(), calls, CachedCopyControl.PATIENCE);
    moves = new MoveControl(environment, metadata, calls, peers.newSurvey(), () -> false);
    cachedCopyControl = new CachedCopyControl(metadata, transports.lifetimes().add("peers", peers));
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
    var _ = quotas().check(new QuotaMessages.Check(true));
  }

  /** As {@code regionfs move}. The last report says how it has ended. */
  public List<MoveMessages.Report> move(InodeId file, NodeId from, String to)
      throws InterruptedException {
    List<MoveMessages.Report> reports = new ArrayList<>();
    long ticket = environment.random().nextLong();
    long begun = 0;
    String target = to;
    while (true) {
      var move = new MoveMessages.Move(file.value(), ticket, target, from.value(), begun);
      MoveMessages.Report report = moves.move(new MoveMessages.Moves(List.of(move))).files().get(0);
      reports.add(report);
      if (report.finished()) {
        return reports;
      }
      begun = report.from();
      target = report.to();
      environment.sleep(PAUSE);
    }
  }

  /** The same. Returns why the bytes did not move, or an empty text. */
  String move(InodeId file, NodeHost from, NodeHost to) {
    try {
      List<MoveMessages.Report> reports = move(file, from.id(), to.name);
      MoveMessages.Report last = reports.getLast();
      return last.skipped() == null ? last.error() : last.skipped().name();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  /** As {@code regionfs prefetch}. Returns why files have failed, or an empty text. */
  String prefetch(NodeHost host, ModelFile... files) {
    return prefetch(host, Stream.of(files).map(file -> file.inode).toList(), 0).stream()
        .map(CachedCopyMessages.Outcome::error)
        .collect(Collectors.joining());
  }

  /** The same for the last files of a command that has so many bytes left. */
  List<CachedCopyMessages.Outcome> prefetch(NodeHost host, List<InodeId> files, long bytesLeft) {
    CachedCopyMessages.Request request = request(host, files, bytesLeft);
    while (true) {
      CachedCopyMessages.Report report = cachedCopyControl.prefetch(request).hosts().get(0);
      assertThat(report.error()).isEmpty();
      if (report.files().stream().allMatch(CachedCopyMessages.Outcome::finished)) {
        return report.files();
      }
    }
  }

  /** As {@code regionfs evict}. Returns why the replica stays, or an empty text. */
  String evict(NodeHost host, ModelFile file) {
    CachedCopyMessages.Report report =
        cachedCopyControl.evict(request(host, List.of(file.inode), 0)).hosts().get(0);
    assertThat(report.error()).isEmpty();
    return report.files().get(0).error();
  }

  private CachedCopyMessages.Request request(NodeHost host, List<InodeId> files, long bytesLeft) {
    List<Long> inodes = files.stream().map(InodeId::value).toList();
    return new CachedCopyMessages.Request(
        environment.random().nextLong(),
        List.of(new CachedCopyMessages.Files(host.id().value(), inodes, bytesLeft, List.of())));
  }

  Layout layout(ModelFile file) {
    return metadata.attributes(file.inode).layout();
  }

  TreeControl tree() {
    return new TreeControl(metadata, calls);
  }

  /** As {@code regionfs find --lost}. */
  public boolean isLostAt(NodeHost host, InodeId file) {
    var ask = new FileMessages.FindMissing(host.id().value(), List.of(file.value()));
    return !new MissingFiles(metadata, calls).ask(ask).missing().isEmpty();
  }

  /** Whether {@code regionfs check} calls the file lost. */
  public boolean isLost(InodeId file) {
    return compare(file, 0).lost();
  }

  private FileMessages.Compared compare(InodeId file, long on) {
    return new RegionReporter(metadata, calls, NodeId.NONE, "")
        .checkCopies(new FileMessages.Compare(file.value(), on));
  }

  /** As {@code regionfs check}: how many backups of the file differ from their primary. */
  public long differentBackups(InodeId file) {

    long different = 0;
    long on = 0;
    do {
      FileMessages.Compared compared = compare(file, on);
      different += compared.different();
      on = compared.on();
    } while (on != 0);
    return different;
  }

  /** All regular files below a directory, as commands find them. */
  public List<FileMessages.Entry> filesBelow(InodeId directory) {
    List<FileMessages.Entry> files = new ArrayList<>();
    var request = new FileMessages.ListDirectories(List.of(directory.value()), 0, List.of());
    for (FileMessages.Entry entry : tree().list(request).entries()) {
      if (entry.isFile()) {
        files.add(entry);
      } else if (entry.isDirectory()) {
        files.addAll(filesBelow(new InodeId(entry.inode())));
      }
    }
    return files;
  }
}
