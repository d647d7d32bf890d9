package io.regionfs.daemon;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.AbsentHolderException;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.Deployment;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.FileType;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;

/**
 * Answers commands that look at many files. The caller walks through the tree, and asks for some
 * directories at a time.
 *
 * @param metadata waits for the service, but not without limit
 */
record TreeControl(MetadataClient metadata, RpcTransport transport) {
  private static final int ENTRIES = 20_000;
  private static final DirectoryPage NO_ENTRIES = DirectoryPage.newBuilder().setLast(true).build();

  /**
   * Lists directories in their order, until the answer is long enough. Directories that are gone
   * count as empty. Names are bytes as ISO 8859-1.
   */
  FileMessages.Listing list(FileMessages.ListDirectories request) {
    return list(request, index -> true);
  }

  /**
   * @param permitted whether the directory with this index may be listed
   */
  FileMessages.Listing list(FileMessages.ListDirectories request, IntPredicate permitted) {
    try {
      return listOnce(request, permitted);
    } catch (FsException e) {
      if (e.errno() != Errno.ETIMEDOUT) {
        throw e;
      }
      // The service waits for a silent holder until its lease ends, which takes longer than one
      // call.
      return listOnce(request, permitted);
    }
  }

  private FileMessages.Listing listOnce(
      FileMessages.ListDirectories request, IntPredicate permitted) {
    List<Integer> denied = new ArrayList<>();
    List<FileMessages.BlockedEntry> blocked = new ArrayList<>();
    List<Long> directories = request.directories();
    long after = request.after();
    List<FileMessages.Entry> entries = new ArrayList<>();
    int done = 0;
    while (done < directories.size() && entries.size() + blocked.size() < ENTRIES) {
      DirectoryPage page = NO_ENTRIES;
      try {
        if (permitted.test(done)) {
          page = page(new InodeId(directories.get(done)), after);
        } else {
          denied.add(done);
        }
      } catch (AbsentHolderException e) {
        blocked.add(skip(done, ByteString.EMPTY, e));
      }
      for (DirectoryEntry entry : page.getEntriesList()) {
        try {
          // Asking for a directory would end its delegation.
          DirectoryEntry known =
              entry.getType() == FileType.FILE_TYPE_DIRECTORY
                  ? entry
                  : metadata.completed(entry).orElse(null);
          if (known != null) {
            entries.add(describe(done, known));
          }
        } catch (AbsentHolderException e) {
          blocked.add(skip(done, entry.getName(), e));
        }
        after = entry.getCookie();
      }
      if (page.getLast()) {
        done++;
        after = 0;
      }
    }
    return new FileMessages.Listing(entries, done, after, denied, blocked);
  }

  private static FileMessages.BlockedEntry skip(
      int directory, ByteString name, AbsentHolderException refusal) {
    return new FileMessages.BlockedEntry(
        directory, name.toString(StandardCharsets.ISO_8859_1), refusal.host());
  }

  FileMessages.AbsentHolder absentHolder(FileMessages.FindAbsentHolder request, UserPaths paths) {
    return new FileMessages.AbsentHolder(paths.absentHolder(Objects.toString(request.path(), "")));
  }

  private DirectoryPage page(InodeId directory, long after) {
    try {
      return metadata.listWithAttributes(directory, after);
    } catch (FsException e) {
      if (e.errno() == Errno.ENOENT) {
        return NO_ENTRIES;
      }
      throw e;
    }
  }

  private static FileMessages.Entry describe(int directory, DirectoryEntry entry) {
    Attributes attributes = entry.getAttributes();
    Layout layout = ProtoConversions.layout(attributes);
    List<NodeId> backups = layout.parts().stream().flatMap(part -> part.inSync().stream()).toList();
    return new FileMessages.Entry(
        directory,
        entry.getName().toString(StandardCharsets.ISO_8859_1),
        entry.getInode(),
        entry.getType().getNumber(),
        Integer.toUnsignedLong(attributes.getUid()),
        attributes.getHome(),
        attributes.getSize(),
        attributes.getHome() == 0 ? 0 : attributes.getAllocatedBytes(),
        attributes.getLinks(),
        layout.wanted(),
        layout.hasSeveralParts() ? hosts(layout.primaries()) : List.of(),
        hosts(backups),
        attributes.getAtHome(),
        layout.hasSeveralParts() && !backups.isEmpty()
            ? layout.parts().stream().map(part -> hosts(part.upToDate())).toList()
            : List.of(),
        attributes.getAtHome() ? List.of() : emptyParts(layout, attributes.getSize()));
  }

  private static List<Integer> emptyParts(Layout layout, long size) {
    return IntStream.range(1, layout.parts().size())
        .filter(part -> layout.bytesIn(part, size) == 0)
        .boxed()
        .toList();
  }

  FileMessages.Missing missing(FileMessages.FindMissing request) {
    return new MissingFiles(metadata, transport).ask(request);
  }

  HostMessages.Hosts hosts() {
    var _ = metadata.space(InodeId.ROOT); // waits until a new leader has the figures
    return new HostMessages.Hosts(
        metadata.nodes().stream().map(HostMessages.Host::of).toList(), null);
  }

  /** Forgets a host that has ended. */
  ControlCommand.Empty forget(HostMessages.Forget request, Deployment deployment) {
    String name = request.name();
    List<ClusterNode> named =
        metadata.nodes().stream().filter(node -> node.name().equals(name)).toList();
    if (named.isEmpty()) {
      throw new CommandException(
          "no host has the name "
              + name
              + ": to list the hosts, run: "
              + deployment.command("host", "list"));
    }
    // A host that was made anew has the name of its predecessor.
    List<ClusterNode> down = named.stream().filter(node -> !node.alive()).toList();
    for (ClusterNode node : down.isEmpty() ? named : down) {
      try {
        metadata.forget(node.id());
      } catch (FsException e) {
        throw new CommandException(
            name
                + " stays: "
                + (node.alive() && e.errno() == Errno.EBUSY ? "it is up" : e.detail())
                + cure(e.errno(), node, deployment),
            e);
      }
    }
    return new ControlCommand.Empty();
  }

  private static String cure(Errno errno, ClusterNode node, Deployment deployment) {
    return switch (errno) {
      case ENOTEMPTY ->
          ". Empty files count too, although they can be read. Remove the files that are away, and replace those that can be read by copies. To list both kinds, run: "
              + deployment.command("find", "--away", "--empty-part");
      case EBUSY ->
          node.alive()
              ? ": unmount it first"
              : ": to give up its last changes, run: "
                  + deployment.command("meta", "release", node.name());
      default -> "";
    };
  }

  private static List<Long> hosts(List<NodeId> nodes) {
    return nodes.stream().map(node -> (long) node.value()).toList();
  }
}
