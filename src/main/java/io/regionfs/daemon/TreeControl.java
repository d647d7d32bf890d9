package io.regionfs.daemon;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.ControlCommand;
import io.regionfs.admin.FileMessages;
import io.regionfs.admin.HostMessages;
import io.regionfs.meta.ClusterNode;
import io.regionfs.meta.MetadataClient;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcException;
import io.regionfs.rpc.RpcTransport;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers commands that look at many files. The caller walks through the tree, and asks for some
 * directories at a time.
 *
 * @param metadata waits for the service, but not without limit
 */
record TreeControl(MetadataClient metadata, RpcTransport transport) {
  private static final Logger LOG = LoggerFactory.getLogger(TreeControl.class);
  private static final Duration DEADLINE = Duration.ofSeconds(10);
  private static final int ENTRIES = 20_000;

  /**
   * Lists directories in their order, until the answer is long enough. Directories that are gone
   * count as empty. Names are bytes as ISO 8859-1.
   */
  FileMessages.Listing list(FileMessages.ListDirectories request) {
    List<Long> directories = request.directories();
    long after = request.after();
    List<FileMessages.Entry> entries = new ArrayList<>();
    int done = 0;
    while (done < directories.size() && entries.size() < ENTRIES) {
      DirectoryPage page = page(new InodeId(directories.get(done)), after);
      for (DirectoryEntry entry : page.getEntriesList()) {
        entries.add(describe(done, entry));
        after = entry.getCookie();
      }
      if (page.getLast()) {
        done++;
        after = 0;
      }
    }
    return new FileMessages.Listing(entries, done, after);
  }

  private DirectoryPage page(InodeId directory, long after) {
    try {
      return metadata.listWithAttributes(directory, after);
    } catch (FsException e) {
      if (e.errno() == Errno.ENOENT) {
        return DirectoryPage.newBuilder().setLast(true).build();
      }
      throw e;
    }
  }

  private static FileMessages.Entry describe(int directory, DirectoryEntry entry) {
    Attributes attributes = entry.getAttributes();
    return new FileMessages.Entry(
        directory,
        entry.getName().toString(StandardCharsets.ISO_8859_1),
        entry.getInode(),
        entry.getType().getNumber(),
        Integer.toUnsignedLong(attributes.getUid()),
        attributes.getHome(),
        attributes.getSize(),
        attributes.getAllocatedBytes(),
        attributes.getLinks(),
        Math.max(1, attributes.getReplicas()),
        hosts(attributes.getStripeHostsList()),
        hosts(attributes.getCopiesList()),
        attributes.getAtHome());
  }

  /** Asks a host which of these files it has lost. If it does not answer, it is away. */
  FileMessages.Missing missing(FileMessages.FindMissing request) {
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
        List<NodeId> copies = file.copies().hosts();
        if (file.isAt(host.id()) || copies.contains(host.id())) {
          if (file.size() > 0 || !copies.isEmpty()) {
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

  HostMessages.Hosts hosts() {
    return new HostMessages.Hosts(metadata.nodes().stream().map(HostMessages.Host::of).toList());
  }

  /** Forgets a host that has ended. */
  ControlCommand.Empty forget(HostMessages.Forget request) {
    String name = request.name();
    List<ClusterNode> named =
        metadata.nodes().stream().filter(node -> node.name().equals(name)).toList();
    if (named.isEmpty()) {
      throw new CommandException("no host has the name " + name + ": see 'regionfs host list'");
    }
    for (ClusterNode node : named) {
      try {
        metadata.forget(node.id());
      } catch (FsException e) {
        throw new CommandException(name + " stays: " + e.detail() + cure(e.errno(), node), e);
      }
    }
    return new ControlCommand.Empty();
  }

  private static String cure(Errno errno, ClusterNode node) {
    return switch (errno) {
      case ENOTEMPTY -> ": first remove the files that 'regionfs find --away' lists";
      case EBUSY ->
          node.alive() ? ": unmount it first" : " ('regionfs meta release " + node.name() + "')";
      default -> "";
    };
  }

  private static List<Long> hosts(List<Integer> numbers) {
    return numbers.stream().map(Integer::longValue).toList();
  }
}
