package io.regionfs.caching.origin;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.base.threads.Workers;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Caches in front of rclone, and of the kernel's NFS server in the guest of scripts/rdma-vm. */
@SuppressWarnings({"NullAway.Init", "try"}) // set before each test
@Tag("full")
class RealOriginsIT {
  private static final int MIB = 1 << 20;

  /** Serves ./served within the guest, which has no network to the outside. */
  private static final String NFS_SERVER =
      """
      modprobe -d /run/rdma-vm -a nfsd nfsv3 nfsv4
      mount -t tmpfs -o mode=755 served served
      mount -t tmpfs state /var/lib/nfs && touch /var/lib/nfs/etab && mkdir /var/lib/nfs/v4recovery
      mount -t nfsd nfsd /proc/fs/nfsd
      rpcbind -f >/dev/null 2>&1 & echo $! >daemons
      until rpcinfo -p 127.0.0.1; do sleep 0.1; done
      exportfs -o ro,fsid=0,no_root_squash,no_subtree_check "127.0.0.1:$PWD/served"
      rpc.nfsd --grace-time 10 --lease-time 10
      rpc.mountd -F >/dev/null 2>&1 & echo $! >>daemons
      until rpcinfo -t 127.0.0.1 mountd; do sleep 0.1; done
      """;

  /** The modes admit everybody, but the ACLs do not. */
  private static final String NFS_FILES =
      """
      mkdir served/team
      (cd served && echo old | tee public not-for-1234 not-for-its-group team/notes)
      setfacl -m u:1234:- served/not-for-1234
      chgrp 2000 served/not-for-its-group && setfacl -m g::-,u:1:r served/not-for-its-group
      mount -t nfs4 -o soft 127.0.0.1:/ origin
      """;

  private ClusterFixture mounts;
  private Path served;
  private Path origin;
  private Path mnt;
  private @Nullable Process rclone;

  @BeforeEach
  void prepare() throws Exception {
    assumeThat(Processes.ownUser()).as("root, to act as other users").isZero();
    mounts = new ClusterFixture();
    served = mounts.newMountPoint("served");
    origin = mounts.newMountPoint("origin");
    mnt = mounts.newMountPoint("mnt");
    sh("chmod 755 . served");
  }

  @AfterEach
  void end() throws Exception {
    if (rclone != null) {
      rclone.destroyForcibly().waitFor();
    }
    if (mounts != null) {
      try (ClusterFixture all = mounts) {
        if (MountTable.now().contains(mnt)) {
          all.end(mnt);
        }
      }
    }
  }

  private String sh(String script) throws Exception {
    return mounts
        .shell
        .run("env", "-C", mounts.directory, "sh", "-ec", "umask 022\n" + script)
        .succeeded()
        .out();
  }

  private Shell.Result readAs(int user, String path) throws Exception {
    return mounts.shell.run(
        "setpriv",
        "--reuid=" + user,
        "--regid=" + user,
        "--clear-groups",
        "cat",
        mounts.directory.resolve(path));
  }

  private Process mountRclone(String option) throws Exception {
    assumeThat(Path.of("/usr/bin/rclone")).as("rclone").exists();
    Path own = mounts.directory.resolve("rclone");
    rclone =
        mounts.shell.start(
            "rclone",
            "mount",
            "-q",
            "--config=/dev/null",
            "--cache-dir",
            own,
            "--umask=022",
            option,
            served,
            origin);
    await("rclone has mounted", () -> MountTable.now().contains(origin));
    return rclone;
  }

  private Shell.Result add() throws Exception {
    mounts.mount(mnt).succeeded();
    sh("chmod 755 mnt");
    return mounts.regionfs("cache", "add", origin, mnt.resolve("cache")).succeeded();
  }

  private void replace(String name, char letter, int size) throws IOException {
    Path next =
        Files.writeString(mounts.directory.resolve("next"), String.valueOf(letter).repeat(size));
    Files.move(next, served.resolve(name), StandardCopyOption.ATOMIC_MOVE);
  }

  @Test
  void filesThatAreReplacedBehindRcloneAreNoMixture() throws Exception {
    sh("mkdir served/sub; echo public >served/sub/small; echo old >served/grows");
    sh("echo old >served/huge; truncate -s 300M served/huge"); // more than the mount's memory
    for (String name : List.of("longer", "shorter")) {
      replace(name, 'a', 5 * MIB);
    }
    var _ = mountRclone("--allow-other");
    assertThat(add().out()).contains("5 files");
    assertThat(readAs(1234, "mnt/cache/sub/small").succeeded().out()).isEqualTo("public\n");

    replace("longer", 'b', 6 * MIB);
    replace("shorter", 'b', 4 * MIB);
    replace("grows", 'b', 5);
    for (String name : List.of("longer", "shorter", "grows")) {
      Shell.Result read = readAs(0, "mnt/cache/" + name);
      if (read.exit() == 0) { // a read can make rclone look at the file again
        assertThat(served.resolve(name)).hasContent(read.out());
      } else {
        assertThat(read.err()).as(name).contains("Stale file handle");
      }
    }

    Path huge = mnt.resolve("cache/huge");
    try (FileChannel open = FileChannel.open(huge)) {
      sh("echo new >next; truncate -s 300M next; mv next served/huge");
      assertThatThrownBy(() -> open.read(ByteBuffer.allocate(1), 200 * MIB))
          .hasMessageContaining("Stale file handle");
    }
    assertThat(sh("head -c 3 mnt/cache/huge")).isEqualTo("new");
  }

  /** The threads and the order are those that Lustre's stat-ahead needs. */
  @Test
  void theThreadThatHasListedADirectoryAsksOnceForEachFileInThatOrder() throws Exception {
    assumeThat(Path.of("/usr/bin/strace")).as("strace").exists();
    sh("mkdir served/d; touch -d yesterday $(seq -f served/d/sample%g 150)");
    var _ = mountRclone("--allow-other");
    mounts.mount(mnt).succeeded();
    Path log = mounts.directory.resolve("calls");
    long node = mounts.node(mnt).pid();
    Process strace =
        mounts.shell.start("strace", "-qfy", "-e", "%file,getdents64,close", "-o", log, "-p", node);
    try {
      await(
          "all threads are traced",
          () -> !sh("cat /proc/" + node + "/task/*/status || :").contains("TracerPid:\t0\n"));
      mounts.regionfs("cache", "add", "--share", origin, mnt.resolve("cache")).succeeded();
    } finally {
      strace.destroy();
      strace.waitFor();
    }

    List<String> calls = Files.readAllLines(log);
    List<String> ofFiles = calls.stream().filter(call -> call.contains("sample")).toList();
    assertThat(ofFiles.stream().map(call -> call.replaceAll(".* statx.*\"(sample\\d+)\".*", "$1")))
        .containsExactly(origin.resolve("d").toFile().list());
    String listing =
        calls.stream().filter(call -> call.matches(".*getdents64.*/d>.*")).toList().get(0);
    String thread = listing.split(" ", -1)[0];
    assertThat(ofFiles).allMatch(call -> call.startsWith(thread + " "));
    String closing = "close" + listing.substring(listing.indexOf('('), listing.indexOf('>'));
    assertThat(calls.subList(calls.indexOf(listing), calls.indexOf(ofFiles.get(149))))
        .noneMatch(call -> call.contains(closing));
  }

  @Test
  void aPrivateRcloneMountStaysPrivateAndItsHangEndsWithTheTimeout() throws Exception {
    sh("for i in $(seq 12); do echo $i >served/$i; done");
    Process server = mountRclone("--uid=1234"); // the owner is refused like anybody else
    assertThat(add().err()).contains("--share");
    assertThat(readAs(1234, "mnt/cache/1").err()).contains("Permission denied");
    Path impatient = mounts.newMountPoint("impatient");
    mounts.mount(impatient, mounts.metadataOf(mnt), "-o", "timeout=3").succeeded();

    sh("kill -STOP " + server.pid());
    long start = System.nanoTime();
    String errors =
        sh("for i in $(seq 12); do cat impatient/cache/$i >said$i 2>&1 & done; wait; cat said*");
    Duration waited = Duration.ofNanos(System.nanoTime() - start);
    sh("kill -CONT " + server.pid());

    assertThat(errors.lines()).hasSize(12).allMatch(line -> line.contains("timed out"));
    // The other host has no timeout, and a peer that does not deliver is given up after 20 s.
    assertThat(waited).isLessThan(Duration.ofSeconds(20));
    assertThat(impatient.resolve("cache/12")).hasContent("12");
    mounts.end(impatient);
  }

  @Test
  void aHungOriginDelaysNoOtherCacheAndStatusNamesIt() throws Exception {
    sh("mkdir healthy; truncate -s 40M healthy/f; truncate -s 8M $(seq -f served/%g 20)");
    Process server = mountRclone("--uid=0");
    add();
    mounts
        .regionfs("cache", "add", mounts.directory.resolve("healthy"), mnt.resolve("other"))
        .succeeded();

    sh("kill -STOP " + server.pid());
    try (Workers background = new Workers(SystemEnvironment.ofProcess(), "hung-prefetch", 1)) {
      var waiting = new FutureTask<>(() -> mounts.regionfs("prefetch", mnt.resolve("cache")));
      background.execute(waiting);
      await(
          "status names the origin",
          () ->
              mounts.regionfs("status", mnt).out().contains("the origin " + origin + " has kept"));

      assertThat(mounts.regionfs("prefetch", mnt.resolve("other")).succeeded().out())
          .contains("1 file with 40");
      assertThat(waiting).isNotDone();
      sh("kill -CONT " + server.pid());
      assertThat(waiting.get().succeeded().out()).contains("20 files");
    }
    mounts.regionfs("status", mnt).succeeded();
  }

  @Test
  void manyReadersOfAHungOriginDelayNoOtherCacheAndGetTheirBytes() throws Exception {
    sh("mkdir healthy; truncate -s 1M healthy/f");
    Process server = mountRclone("--uid=0");
    int readers = FuseLimits.MAX_BACKGROUND + 8;
    sh("truncate -s " + (16 + 4 * readers) + "M served/f");
    add();
    mounts
        .regionfs("cache", "add", mounts.directory.resolve("healthy"), mnt.resolve("other"))
        .succeeded();

    Path program = Shell.TOP.resolve("src/test/resources/hung_readers.py");
    assertThat(sh("/usr/bin/python3 %s %d %d".formatted(program, server.pid(), readers))).isEmpty();
  }

  @Test
  void anNfsServerDecidesWhoReadsWhichVersion() throws Exception {
    assumeThat(Path.of("/run/rdma-vm/lib/modules")).as("a guest with the modules of NFS").exists();
    assumeThat(Path.of("/usr/sbin/rpc.nfsd")).as("nfs-kernel-server").exists();
    sh(NFS_SERVER);
    try {
      sh(NFS_FILES);
      assertThat(add().out()).contains("4 files");
      sh("mkdir v3; mount -t nfs -o vers=3,nolock,noacl,soft 127.0.0.1:$PWD/served v3");
      mounts
          .regionfs("cache", "add", mounts.directory.resolve("v3"), mnt.resolve("v3"))
          .succeeded();

      for (String cache : List.of("mnt/cache/", "mnt/v3/")) {
        assertThat(readAs(1234, cache + "public").succeeded().out()).isEqualTo("old\n");
        assertThat(readAs(2000, cache + "not-for-its-group").err()).contains("Permission denied");
      }
      assertThat(readAs(1234, "mnt/cache/not-for-1234").err()).contains("Permission denied");

      sh("chmod 700 served/team; echo secret >next; mv next served/team/notes");
      assertThat(readAs(1234, "mnt/cache/team/notes").err()).contains("Permission denied");
      assertThat(sh("cp mnt/v3/team/notes copy; cat copy")).isEqualTo("secret\n");
    } finally {
      sh("umount -l origin v3 || :; rpc.nfsd 0; exportfs -ua");
      sh("kill $(cat daemons); umount -l /proc/fs/nfsd /var/lib/nfs");
    }
  }
}
