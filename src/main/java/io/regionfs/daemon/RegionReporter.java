package io.regionfs.daemon;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.FileMessages;
import io.regionfs.client.Addresses;
import io.regionfs.meta.ClusterNode;
import io.regionfs.meta.Export;
import io.regionfs.meta.Metadata;
import io.regionfs.model.Attributes;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.CopiesChecked;
import io.regionfs.proto.CopyReport;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Ping;
import io.regionfs.proto.RegionReport;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcException;
import io.regionfs.rpc.RpcTransport;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Describes one region, by asking the metadata service and the region's home.
 *
 * @param fabric the description of this node's fabric
 */
record RegionReporter(Metadata metadata, RpcTransport transport, NodeId self, String fabric) {
  private static final Duration DEADLINE = Duration.ofSeconds(5);

  FileMessages.Description report(FileMessages.Describe request) {
    InodeId inode = new InodeId(request.inode());
    Attributes attributes = metadata.attributes(inode);
    ClusterNode home = metadata.node(attributes.home());
    boolean local = home.id().equals(self);
    Export export = metadata.export(inode);
    RegionReport atHome = home.alive() ? ask(home, request.inode()) : null;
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
        atHome == null ? attributes.allocatedBytes() : atHome.getAllocatedBytes(),
        export == null ? "file" : "owner",
        export == null ? null : (long) export.exporter().pid(),
        atHome == null ? null : Long.toHexString(atHome.getGeneration()),
        atHome == null ? null : (long) atHome.getExposures(),
        atHome == null ? null : atHome.getPinnedBytes(),
        atHome == null ? null : atHome.getDirect(),
        attributes.layout().wanted(),
        atHome == null ? List.of() : atHome.getCopiesList().stream().map(this::backup).toList());
  }

  private FileMessages.Backup backup(CopyReport copy) {
    String name = metadata.node(new NodeId(copy.getNode())).name();
    return new FileMessages.Backup(copy.getNode(), name, copy.getComplete(), copy.getCopied());
  }

  FileMessages.Compared checkCopies(FileMessages.Compare request) {
    long inode = request.inode();
    Attributes file = metadata.attributes(new InodeId(inode));
    ClusterNode home = metadata.node(file.home());
    Reply reply = call(home, HomeCall.newBuilder().setInode(inode).setCheckCopies(request.on()));
    if (reply.getErrno() != 0) {
      throw new CommandException(home.name() + " cannot compare it: " + reply.getDetail());
    }
    CopiesChecked checked = reply.getHome().getCopiesChecked();
    int missing = Math.max(0, file.layout().wanted() - 1 - checked.getComplete());
    return new FileMessages.Compared(checked.getNext(), missing, checked.getDifferent());
  }

  /** Null if the home does not have the region yet, because nothing was written to it. */
  private @Nullable RegionReport ask(ClusterNode home, long inode) {
    Reply reply =
        call(home, HomeCall.newBuilder().setInode(inode).setDescribe(Ping.getDefaultInstance()));
    return reply.getErrno() == 0 ? reply.getHome().getReport() : null;
  }

  private Reply call(ClusterNode home, HomeCall.Builder call) {
    Request request = Request.newBuilder().setClientId(1).setHome(call).build();
    try (RpcClient client = transport.client(home.rpc())) {
      return client.call(request, DEADLINE);
    } catch (RpcException e) {
      throw new CommandException(
          "the home, " + home.name() + ", does not answer: " + e.getMessage(), e);
    } catch (InterruptedException e) {
      throw new CommandException("interrupted", e);
    }
  }
}
