package io.regionfs.cli.lookup;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.daemon.admin.ControlClient;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.admin.MoveMessages;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.daemon.state.PublicSockets;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An ordinary user runs commands on root's mount. */
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class UserCommandsIT {
  /** The user is 1000, also in the group 2000. No name with "secret" may be shown. */
  private static final String TREE =
      """
      set -e; umask 022; chmod 755 .
      mkdir open; mkdir -m 750 team; chgrp 2000 team; mkdir -m 700 closed closed/secret-dir; chmod 755 closed/secret-dir
      mkdir -m 711 homes; mkdir homes/mine homes/secret-home; chown 1000 homes/mine
      for file in open/a team/b closed/secret-dir/secret homes/mine/c homes/secret-home/d; do echo x >$file; done
      sync . open team closed closed/secret-dir homes homes/mine homes/secret-home
      """;

  /** The checkout may be in a directory that only root can enter. */
  private static Shell.Result asUser(ClusterFixture mounts, Object... arguments) throws Exception {
    Object[] user = {
      "setpriv",
      "--reuid=1000",
      "--regid=1000",
      "--groups=2000",
      "env",
      "-C",
      "/",
      "-u",
      "REGIONFS_RUNTIME_DIR",
      "-u",
      "XDG_RUNTIME_DIR",
      mounts.directory.resolve("scripts/regionfs")
    };
    return mounts.shell.run(Stream.concat(Stream.of(user), Stream.of(arguments)).toArray());
  }

  private static long inode(Path path) throws Exception {
    return (long) Files.getAttribute(path, "unix:ino");
  }

  @Test
  void aUserSeesWhatTheModesAllowAndChangesNothing() throws Exception {
    assumeThat(Processes.ownUser()).as("root, to act as another user").isZero();
    try (ClusterFixture mounts = new ClusterFixture()) {
      String install =
          "mkdir scripts lib && cp $0 scripts && cp $1 lib && chmod -R a+rX . && chmod 700 run";
      mounts
          .shell
          .run("env", "-C", mounts.directory, "sh", "-c", install, Shell.REGIONFS, Shell.jar())
          .succeeded();
      Path mnt = mounts.newMountPoint("mnt");
      mounts.mount(mnt, "-o", "nopassthrough,transport=threads").succeeded();
      mounts.shell.run("env", "-C", mnt, "sh", "-c", TREE).succeeded();
      ControlClient root = mounts.node(mnt).control();
      for (String directory :
          List.of("team", "closed/secret-dir", "homes/mine", "homes/secret-home")) {
        var _ =
            root.ask(
                ControlCommand.QUOTA_SET,
                new QuotaMessages.SetLimits(9L, null, null, inode(mnt.resolve(directory))));
      }
      for (long uid : List.of(1000L, 4321L)) {
        var _ =
            root.ask(ControlCommand.QUOTA_SET, new QuotaMessages.SetLimits(9L, null, uid, null));
      }

      assertThat(asUser(mounts, "region", mnt.resolve("team/b")).succeeded().out())
          .contains("home:");
      Shell.Result du = asUser(mounts, "du", mnt);
      assertThat(du.exit()).isEqualTo(1);
      assertThat(du.out()).contains("1  open", "1  team", "6  (total)");
      assertThat(du.err())
          .contains("/closed: permission denied", "/homes: permission denied")
          .doesNotContain("secret");
      assertThat(asUser(mounts, "quota", "list", mnt).succeeded().out())
          .contains("/team", "/homes/mine", "1000")
          .doesNotContain("secret", "4321");
      busyFilesAreFiltered(mounts, mnt);
      Shell.Result refused =
          asUser(mounts, "quota", "set", mnt.resolve("homes/mine"), "--files", "none");
      assertThat(refused.exit()).isEqualTo(1);
      assertThat(refused.err()).contains("only root may");
      assertThat(asUser(mounts, "umount", mnt).err()).contains("unmount it as root");
      aCacheIsReadWithTheUsersRights(mounts, mnt);

      ControlClient anybody =
          PublicSockets.nodeOf(MountTable.now().at(mnt).orElseThrow()).orElseThrow().control();
      aNumberIsNotEnough(anybody, inode(mnt.resolve("closed/secret-dir")));
      mounts.end(mnt);
      assertThat(anybody.socket()).doesNotExist();
    }
  }

  private static void aCacheIsReadWithTheUsersRights(ClusterFixture mounts, Path mnt)
      throws Exception {
    String tree =
        "mkdir -m 755 origin && cd origin && echo old | tee team closed changed && chmod 640 team"
            + " closed && chgrp 2000 team && chmod 644 changed";
    mounts.shell.run("env", "-C", mounts.directory, "sh", "-c", tree).succeeded();
    Path origin = mounts.directory.resolve("origin");
    Path cache = mnt.resolve("homes/mine/cache");
    Files.createDirectory(mnt.resolve("of-root"));
    assertThat(asUser(mounts, "cache", "add", origin, mnt.resolve("of-root")).err())
        .contains("has to be your own");
    assertThat(asUser(mounts, "cache", "add", origin, cache).succeeded().out()).contains("3 files");

    assertThat(cache.resolve("team")).hasContent("old");
    assertThat(mounts.shell.run("cat", cache.resolve("closed")).err())
        .contains("Permission denied");
    assertThat(mounts.shell.run("touch", cache.resolve("team")).err()).contains("Read-only");
    assertThat(Files.size(cache.resolve("changed"))).isEqualTo(4);
    Files.writeString(origin.resolve("changed"), "newer");
    assertThat(mounts.shell.run("cat", cache.resolve("changed")).succeeded().out())
        .isEqualTo("newer");
    assertThat(
            asUser(mounts, "prefetch", cache.resolve("changed"), cache.resolve("team"))
                .succeeded()
                .out())
        .contains("mnt: 2 files");
    assertThat(
            mounts
                .regionfs("seal", mnt.resolve("homes/secret-home"), mnt.resolve("homes/mine"))
                .succeeded()
                .out())
        .contains(cache + " is a cache", "2 files sealed");
    Path secret = mnt.resolve("homes/secret-home/d");
    mounts.shell.run("chmod", "600", secret).succeeded();
    assertThat(asUser(mounts, "prefetch", secret).err()).contains("you may not read it");
    mounts.shell.run("mkdir", "-m", "700", mnt.resolve("homes/mine/of-root")).succeeded();
    Shell.Result partial = asUser(mounts, "prefetch", mnt.resolve("homes/mine"));
    assertThat(partial.out()).as("what the user can read").containsPattern("mnt: [1-9]");
    assertThat(partial.err()).contains("of-root: permission denied");
    assertThat(partial.exit()).isOne();
    asUser(mounts, "cache", "remove", cache).succeeded();
    assertThat(cache).doesNotExist();
  }

  private static void busyFilesAreFiltered(ClusterFixture mounts, Path mnt) throws Exception {
    String writing =
        "while sleep 0.05; do for f in open/a closed/*/* homes/*/*; do echo x >$f; done; done";
    Process writer = mounts.shell.start("env", "-C", mnt, "sh", "-c", writing);
    try {
      HostMessages.ActivityRequest now = new HostMessages.ActivityRequest(null, null);
      await(
          "root sees all",
          () -> mounts.node(mnt).control().ask(ControlCommand.ACTIVITY, now).files().size() >= 4);
      assertThat(Json.write(mounts.node(mnt).control().ask(ControlCommand.ACTIVITY, now)))
          .contains("secret");
      assertThat(asUser(mounts, "top", "--json", "-n1", mnt).succeeded().out())
          .contains("/open/a", "/homes/mine/c")
          .doesNotContain("secret");
    } finally {
      writer.destroy();
      writer.waitFor();
    }
  }

  /** The public socket wants the path to an inode, and has no command that changes anything. */
  private static void aNumberIsNotEnough(ControlClient node, long directory) {
    for (List<String> paths : List.of(List.<String>of(), List.of("/open"))) {
      FileMessages.Listing listing =
          node.ask(
              ControlCommand.TREE, new FileMessages.ListDirectories(List.of(directory), 0, paths));
      assertThat(listing.entries()).isEmpty();
      assertThat(listing.denied()).containsExactly(0);
    }
    assertThatThrownBy(
            () -> node.ask(ControlCommand.REGION, new FileMessages.Describe(directory, "/open/a")))
        .hasMessage("permission denied");
    assertThatThrownBy(() -> node.ask(ControlCommand.DRAIN, new MoveMessages.Drain("mnt", true)))
        .hasMessageContaining("only root may");
    assertThatThrownBy(() -> node.ask(ControlCommand.REPLICAS))
        .hasMessageContaining("only root may");
  }
}
