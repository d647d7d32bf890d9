package io.regionfs.daemon;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileHealth;
import io.regionfs.base.model.FileHealth.Bytes;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.model.Seal;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.daemon.admin.Locks;
import io.regionfs.daemon.monitor.activity.ClusterActivity;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Export;
import io.regionfs.metadata.Metadata;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.ActivityQuery;
import io.regionfs.proto.CopiesChecked;
import io.regionfs.proto.CopyReport;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Ping;
import io.regionfs.proto.RegionReport;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Describes one file, by asking the metadata service and the hosts of its layout.
 *
 * @param fabric the description of this node's fabric
 */
record RegionReporter(Metadata metadata, RpcTransport transport, NodeId self, String fabric) {
  private static final Duration DEADLINE = Duration.ofSeconds(5);

  /**
   * @param locks of an inode; null if the user may not know them
   */
  FileMessages.Description report(
      FileMessages.Describe request, @Nullable LongFunction<Locks> locks) {
    InodeId inode = new InodeId(request.inode());
    Attributes attributes = metadata.attributes(inode);
    if (attributes.hasOrigin()) {
      throw new CommandException("a file of a cache has no home: see 'regionfs cache list'");
    }
    ClusterNode home = metadata.node(attributes.home());
    boolean local = home.id().equals(self);
    Export export = metadata.export(inode);
    RegionReport atHome = home.alive() ? ask(home, request.inode()) : null;
    Map<NodeId, Bytes> bytes = new HashMap<>();
    Function<NodeId, Bytes> found = host -> bytes.computeIfAbsent(host, key -> bytesAt(key, inode));
    return new FileMessages.Description(
        request.inode(),
        new FileMessages.Home(
            home.id().value(),
            home.name(),
            home.alive(),
            Addresses.text(home.data()),
            home.fabric()),
        local,
        local ? "local" : fabric,
        atHome == null ? attributes.size() : atHome.getSize(),
        allocatedBytes(attributes, atHome, found),
        export == null ? "file" : "owner",
        export == null ? null : (long) export.exporter().pid(),
        atHome == null ? null : Long.toHexString(atHome.getGeneration()),
        atHome == null ? null : (long) atHome.getExposures(),
        atHome == null ? null : atHome.getPinnedBytes(),
        atHome == null ? null : atHome.getDirect(),
        attributes.layout().wanted(),
        backups(attributes, atHome, found),
        placement(attributes, found),
        seal(attributes),
        request.locks() && locks != null ? locks.apply(request.inode()) : null);
  }

  private FileMessages.@Nullable Sealed seal(Attributes file) {
    if (!file.isSealed()) {
      return file.seal() == Seal.PENDING
          ? new FileMessages.Sealed(true, List.of(), List.of())
          : null;
    }
    List<ClusterNode> lenders = metadata.nodes().stream().filter(ClusterNode::isLender).toList();
    ActivityQuery query = ActivityQuery.newBuilder().addCachedOf(file.inode().value()).build();
    List<String> cachedAt = new ArrayList<>();
    List<String> silent = new ArrayList<>();
    try (ClusterActivity cluster = new ClusterActivity(transport)) {
      for (ClusterActivity.Host host : cluster.ask(lenders, query)) {
        if (host.activity() == null) {
          silent.add(host.node().name());
        } else if (host.activity().getCachedCount() > 0) {
          cachedAt.add(host.node().name());
        }
      }
    }
    return new FileMessages.Sealed(false, cachedAt, silent);
  }

  private Bytes bytesAt(NodeId host, InodeId inode) {
    FileMessages.Missing answer =
        new MissingFiles(metadata, transport)
            .ask(new FileMessages.FindMissing(host.value(), List.of(inode.value())));
    return answer.away() != null
        ? Bytes.AWAY
        : answer.missing().isEmpty() ? Bytes.PRESENT : Bytes.LOST;
  }

  /** The sum over all primaries, or the last sum that is known if one of them cannot say. */
  private long allocatedBytes(
      Attributes file, @Nullable RegionReport atHome, Function<NodeId, Bytes> found) {
    if (atHome == null) {
      return file.allocatedBytes();
    }
    long sum = atHome.getAllocatedBytes();
    for (NodeId host : file.layout().primaries().stream().skip(1).toList()) {
      if (found.apply(host) == Bytes.AWAY) {
        return file.allocatedBytes();
      }
      RegionReport report = ask(metadata.node(host), file.inode().value());
      sum += report == null ? 0 : report.getAllocatedBytes();
    }
    return sum;
  }

  /**
   * The home knows how far its backups are. Without the home, the layout says which are in sync.
   */
  private List<FileMessages.Backup> backups(
      Attributes file, @Nullable RegionReport atHome, Function<NodeId, Bytes> found) {
    List<CopyReport> reports =
        atHome != null
            ? atHome.getCopiesList()
            : file.layout().part(0).inSync().stream()
                .map(host ->
                    CopyReport.newBuilder()
                        .setNode(host.value())
                        .setComplete(true)
                        .setCopied(file.size())
                        .build())
                .toList();
    return reports.stream()
        .filter(copy -> found.apply(new NodeId(copy.getNode())) != Bytes.LOST)
        .map(this::backup)
        .toList();
  }

  private FileMessages.Backup backup(CopyReport copy) {
    String name = name(new NodeId(copy.getNode()));
    return new FileMessages.Backup(copy.getNode(), name, copy.getComplete(), copy.getCopied());
  }

  private FileMessages.Placement placement(Attributes file, Function<NodeId, Bytes> found) {
    Layout layout = file.layout();
    List<FileMessages.Part> parts = new ArrayList<>();
    for (ReplicaSet part : layout.parts()) {
      List<FileMessages.Replica> replicas = new ArrayList<>();
      for (NodeId host : part.hosts()) {
        replicas.add(
            new FileMessages.Replica(
                host.value(), name(host), word(part.roleOf(host)), word(found.apply(host))));
      }
      parts.add(new FileMessages.Part(part.start(), replicas));
    }
    boolean empty = file.size() == 0 && !file.atHome(); // no host is needed to read it
    FileHealth health = empty ? FileHealth.WELL : FileHealth.of(layout, found).health();
    return new FileMessages.Placement(layout.version(), layout.stripeBytes(), word(health), parts);
  }

  private String name(NodeId host) {
    return metadata.node(host).name();
  }

  private static String word(Enum<?> constant) {
    return constant.name().toLowerCase(Locale.ROOT);
  }

  /**
   * A file that is removed meanwhile lacks nothing. One that moves is compared where it is then.
   */
  FileMessages.Compared checkCopies(FileMessages.Compare request) {
    InodeId inode = new InodeId(request.inode());
    try {
      Attributes file = metadata.attributes(inode);
      for (Layout layout = file.layout(); !file.hasOrigin(); ) {
        try {
          return compare(request, layout);
        } catch (CommandException e) {
          Layout now = metadata.attributes(inode).layout();
          if (now.primaries().equals(layout.primaries())) {
            throw e;
          }
          layout = now;
        }
      }
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
    }
    return new FileMessages.Compared(0, 0, 0, false);
  }

  /** The comparison goes on where the slowest part has stopped. */
  private FileMessages.Compared compare(FileMessages.Compare request, Layout layout) {
    long inode = request.inode();
    long next = 0;
    int missing = 0;
    int different = 0;
    for (ReplicaSet part : layout.parts()) {
      ClusterNode primary = metadata.node(part.primary());
      Reply reply =
          call(primary, HomeCall.newBuilder().setInode(inode).setCheckCopies(request.on()));
      if (reply.getErrno() != 0) {
        if (part.upToDate().stream()
            .allMatch(host -> bytesAt(host, new InodeId(inode)) == Bytes.LOST)) {
          return new FileMessages.Compared(0, part.wanted(), different, true);
        }
        throw new CommandException(primary.name() + " cannot compare it: " + reply.getDetail());
      }
      CopiesChecked checked = reply.getHome().getCopiesChecked();
      if (checked.getNext() != 0) {
        next = next == 0 ? checked.getNext() : Math.min(next, checked.getNext());
      }
      missing = Math.max(missing, part.wanted() - 1 - checked.getComplete());
      different = Math.max(different, checked.getDifferent());
    }
    return new FileMessages.Compared(next, missing, different, false);
  }

  /** Null if the home does not have the region yet, because nothing was written to it. */
  private @Nullable RegionReport ask(ClusterNode home, long inode) {
    Reply reply =
        call(home, HomeCall.newBuilder().setInode(inode).setDescribe(Ping.getDefaultInstance()));
    return reply.getErrno() == 0 ? reply.getHome().getReport() : null;
  }

  private Reply call(ClusterNode home, HomeCall.Builder call) {
    Request request = Request.newBuilder().setClientId(1).setHome(call).build();
    try (RpcClient client = transport.clientOf(home.id(), home.rpc(), home.readOnly())) {
      return client.call(request, DEADLINE);
    } catch (RpcException e) {
      throw new CommandException(
          "the home, " + home.name() + ", does not answer: " + e.getMessage(), e);
    } catch (InterruptedException e) {
      throw new CommandException("interrupted", e);
    }
  }
}
