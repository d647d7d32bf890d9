package io.regionfs.daemon;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.FileMessages;
import io.regionfs.meta.ClusterNode;
import io.regionfs.meta.Metadata;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcException;
import io.regionfs.rpc.RpcTransport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Finds out which files a host has lost, of those that the metadata service lists there. */
record MissingFiles(Metadata metadata, RpcTransport transport) {
  private static final Logger LOG = LoggerFactory.getLogger(MissingFiles.class);
  private static final Duration DEADLINE = Duration.ofSeconds(10);

  /** Asks a host which of these files it has lost. If it does not answer, it is away. */
  FileMessages.Missing ask(FileMessages.FindMissing request) {
    ClusterNode home = metadata.node(new NodeId((int) request.home()));
    if (!home.alive()) {
      return new FileMessages.Missing(List.of(), home.name());
    }
    try (RpcClient client = transport.client(home.rpc())) {
      return new FileMessages.Missing(lost(client, home, request.inodes()), null);
    } catch (RpcException e) {
      LOG.debug("{} does not answer", home.name(), e);
      return new FileMessages.Missing(List.of(), home.name());
    } catch (InterruptedException e) {
      throw new CommandException("the node is being unmounted", e);
    }
  }

  /**
   * Users remove what this returns. So a file is left out if it has moved since it was listed, or
   * is just being created.
   */
  private List<Long> lost(RpcClient client, ClusterNode host, List<Long> files)
      throws RpcException, InterruptedException {
    List<Long> written = new ArrayList<>();
    List<Long> maybeUnwritten = new ArrayList<>();
    for (long inode : findMissing(client, host, files, false)) {
      try {
        var file = metadata.attributes(new InodeId(inode));
        int part = file.layout().partOf(host.id());
        if (part >= 0 && file.layout().part(part).upToDate().contains(host.id())) {
          if (file.size() > 0 || !file.layout().part(part).inSync().isEmpty()) {
            written.add(inode);
          } else if (file.atHome()) {
            maybeUnwritten.add(inode);
          }
        }
      } catch (FsException e) {
        if (e.errno() != Errno.ENOENT) {
          throw e;
        }
      }
    }
    List<Long> lost = new ArrayList<>(findMissing(client, host, written, false));
    lost.addAll(findMissing(client, host, maybeUnwritten, true));
    return lost;
  }

  private static List<Long> findMissing(
      RpcClient client, ClusterNode host, List<Long> files, boolean maybeUnwritten)
      throws RpcException, InterruptedException {
    if (files.isEmpty()) {
      return files;
    }
    HomeCall call =
        HomeCall.newBuilder()
            .setFindMissing(InodeList.newBuilder().addAllInodes(files))
            .setMaybeUnwritten(maybeUnwritten)
            .build();
    Reply reply = client.call(Request.newBuilder().setClientId(1).setHome(call).build(), DEADLINE);
    if (reply.getErrno() != 0) {
      throw new CommandException(host.name() + " refuses to look: " + reply.getDetail());
    }
    return reply.getHome().getMissing().getInodesList();
  }
}
