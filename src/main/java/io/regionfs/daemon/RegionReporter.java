package io.regionfs.daemon;

import io.regionfs.admin.CommandException;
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
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Describes one region, by asking the metadata service and the region's home.
 *
 * @param fabric the description of this node's fabric
 */
record RegionReporter(Metadata metadata, RpcTransport transport, NodeId self, String fabric) {
  private static final Duration DEADLINE = Duration.ofSeconds(5);

  /**
   * @param inode the value from the request, not checked yet
   */
  Map<String, @Nullable Object> report(@Nullable Object inode) {
    if (!(inode instanceof Long number)) {
      throw new CommandException("an inode number is missing");
    }
    Attributes attributes = metadata.attributes(new InodeId(number));
    ClusterNode home = metadata.node(attributes.home());
    Map<String, @Nullable Object> report = new LinkedHashMap<>();
    report.put("inode", number);
    Map<String, @Nullable Object> where = new LinkedHashMap<>();
    where.put("id", home.id().value());
    where.put("name", home.name());
    where.put("alive", home.alive());
    where.put("dataAddress", Addresses.text(home.data()));
    where.put("fabric", home.fabric());
    report.put("home", where);
    boolean local = home.id().equals(self);
    report.put("local", local);
    report.put("fabric", local ? "local" : fabric);
    report.put("size", attributes.size());
    report.put("allocatedBytes", attributes.allocatedBytes());
    Export export = metadata.export(new InodeId(number));
    report.put("lifetime", export == null ? "file" : "owner");
    if (export != null) {
      report.put("exporter", export.exporter().pid());
    }
    RegionReport atHome = home.alive() ? ask(home, number) : null;
    if (atHome != null) {
      report.put("size", atHome.getSize());
      report.put("allocatedBytes", atHome.getAllocatedBytes());
      report.put("generation", Long.toHexString(atHome.getGeneration()));
      report.put("exposures", atHome.getExposures());
      report.put("pinnedBytes", atHome.getPinnedBytes());
      report.put("passedThrough", atHome.getDirect());
    }
    report.put("replicas", attributes.copies().wanted());
    report.put("copies", atHome == null ? List.of() : copies(atHome));
    return report;
  }

  private List<Map<String, @Nullable Object>> copies(RegionReport atHome) {
    List<Map<String, @Nullable Object>> copies = new ArrayList<>();
    for (CopyReport one : atHome.getCopiesList()) {
      Map<String, @Nullable Object> copy = new LinkedHashMap<>();
      copy.put("id", one.getNode());
      copy.put("name", metadata.node(new NodeId(one.getNode())).name());
      copy.put("complete", one.getComplete());
      copy.put("copiedBytes", one.getCopied());
      copies.add(copy);
    }
    return copies;
  }

  /**
   * Has a file's home compare its copies.
   *
   * @param request the {@code inode}, and where to go {@code on}
   */
  Map<String, @Nullable Object> checkCopies(Map<String, @Nullable Object> request) {
    if (!(request.get("inode") instanceof Long inode) || !(request.get("on") instanceof Long on)) {
      throw new CommandException("an inode number or an offset is missing");
    }
    Attributes file = metadata.attributes(new InodeId(inode));
    ClusterNode home = metadata.node(file.home());
    Reply reply = call(home, HomeCall.newBuilder().setInode(inode).setCheckCopies(on));
    if (reply.getErrno() != 0) {
      throw new CommandException(home.name() + " cannot compare it: " + reply.getDetail());
    }
    CopiesChecked checked = reply.getHome().getCopiesChecked();
    return Map.of(
        "on",
        checked.getNext(),
        "missing",
        (long) Math.max(0, file.copies().wanted() - 1 - checked.getComplete()),
        "different",
        (long) checked.getDifferent());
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
