package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.daemon.admin.FileMessages.BlockedEntry;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What a node tells commands if the service refuses some inodes because their holder is away. */
class BlockedListingTest {
  private final SimulatedCluster cluster =
      new SimulatedCluster(SimulatedCluster.SEED, Duration.ZERO);
  private final RegionFileSystem files = cluster.add(2 << 20, "dirsync").files();
  private final TreeControl tree = cluster.operator().tree();
  private final InodeId closed =
      files.makeDirectory(InodeId.ROOT, Name.of("closed"), 0700, CALLER).inode();
  private final long directory =
      files.makeDirectory(closed, Name.of("directory"), 0755, CALLER).inode().value();
  private final Set<Long> held =
      Set.of(directory, files.makeFile(closed, Name.of("file"), 0644, CALLER).inode().value());

  BlockedListingTest() throws IOException {
    files.makeFile(closed, Name.of("free"), 0644, CALLER);
    cluster.network.intercept((call, responder, next) ->
        next.handle(
            call.request(),
            reply -> responder.reply(withoutHeld(call.request().getQuery(), reply))));
  }

  private Reply withoutHeld(Query query, Reply reply) {
    if (held.contains(query.getList().getDirectory())
        || held.contains(reply.getAttributes().getInode())) {
      return Reply.newBuilder().setErrno(Errno.EIO.code()).setAbsentHolder("b").build();
    }
    Reply.Builder shown = reply.toBuilder();
    for (int i = 0; i < reply.getPage().getEntriesCount(); i++) {
      if (held.contains(reply.getPage().getEntries(i).getInode())) {
        shown
            .getPageBuilder()
            .setEntries(i, reply.getPage().getEntries(i).toBuilder().clearAttributes());
      }
    }
    return shown.build();
  }

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  private FileMessages.ListDirectories both() {
    return new FileMessages.ListDirectories(
        List.of(directory, closed.value()), 0, List.of("/closed/directory", "/closed"));
  }

  private UserPaths pathsOf(Credentials user) {
    return new UserPaths(tree.metadata(), user);
  }

  private FileMessages.Listing listAs(Credentials user) {
    UserPaths paths = pathsOf(user);
    FileMessages.ListDirectories request = both();
    return tree.list(
        request, i -> paths.mayList(request.paths().get(i), request.directories().get(i)));
  }

  @Test
  void aListingGoesOnPastBlockedDirectoriesAndFiles() {
    FileMessages.Listing listing = tree.list(both());
    assertThat(listing.blocked())
        .containsExactly(new BlockedEntry(0, "", "b"), new BlockedEntry(1, "file", "b"));
    assertThat(listing.entries())
        .extracting(FileMessages.Entry::name)
        .containsExactly("directory", "free");
    assertThat(listing.done()).isEqualTo(2);
    assertThat(listAs(Credentials.of(CALLER.uid(), CALLER.gid()))).isEqualTo(listing);
  }

  @Test
  void aUserLearnsNothingBehindAClosedDirectory() {
    Credentials stranger = Credentials.of(4321, 4321);
    assertThat(listAs(stranger))
        .isEqualTo(new FileMessages.Listing(List.of(), 2, 0, List.of(0, 1), List.of()));
    var request = new FileMessages.FindAbsentHolder("/closed/directory/below");
    assertThat(tree.absentHolder(request, pathsOf(stranger)).host()).isNull();
    assertThat(tree.absentHolder(request, pathsOf(Credentials.root())).host()).isEqualTo("b");
  }
}
