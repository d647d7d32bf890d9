package io.regionfs.daemon;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.CacheCall;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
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
    try (RpcClient client = transport.clientOf(home.id(), home.rpc(), home.readOnly())) {
      return new FileMessages.Missing(lost(client, home, request.inodes()), null);
    } catch (RpcException e) {
      LOG.debug("{} does not answer", home.name(), e);
      return new FileMessages.Missing(List.of(), home.name());
    } catch (InterruptedException e) {
      throw new CommandException("the mount is ending", e);
    }
  }

  /**
   * Users remove what this returns. So a file is left out if it has moved since it was listed, is
   * just being created, or is restored from a cached copy.
   */
  private List<Long> lost(RpcClient client, ClusterNode host, List<Long> files)
      throws RpcException, InterruptedException {
    List<Long> written = new ArrayList<>();
    Set<Long> sealed = new HashSet<>();
    List<Long> maybeUnwritten = new ArrayList<>();
    for (long inode : findMissing(client, host, files, false)) {
      try {
        var file = metadata.attributes(new InodeId(inode));
        int part = file.layout().partOf(host.id());
        if (part >= 0 && file.layout().part(part).upToDate().contains(host.id())) {
          if (file.size() > 0 || !file.layout().part(part).inSync().isEmpty()) {
            written.add(inode);
            if (file.isSealed() && file.layout().part(part).inSync().isEmpty()) {
              sealed.add(inode);
            }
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
    lost.removeAll(restored(sealed, host));
    return lost;
  }

  /** Those sealed files that another host takes over from its cached copy, or just has. */
  private Set<Long> restored(Set<Long> sealed, ClusterNode former) throws InterruptedException {
    Set<Long> restored = new HashSet<>();
    if (sealed.isEmpty()) {
      return restored;
    }
    CacheCall.Builder ask =
        CacheCall.newBuilder().setRestore(InodeList.newBuilder().addAllInodes(sealed));
    Request request =
        Request.newBuilder().setClientId(1).setHome(HomeCall.newBuilder().setCache(ask)).build();
    for (ClusterNode node : metadata.recentNodes()) {
      if (node.isLender()) {
        try (RpcClient client = transport.clientOf(node.id(), node.rpc(), node.readOnly())) {
          restored.addAll(client.call(request, DEADLINE).getHome().getCache().getInodesList());
        } catch (RpcException e) {
          LOG.debug("{} does not answer", node.name(), e);
        }
      }
    }
    sealed.stream()
        .filter(inode -> !restored.contains(inode) && hasLeft(inode, former))
        .forEach(restored::add);
    return restored;
  }

  private boolean hasLeft(long inode, ClusterNode host) {
    try {
      return metadata.attributes(new InodeId(inode)).layout().partOf(host.id()) < 0;
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return true;
    }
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
