package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Seeds;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A program finds in a writable cache what it would find in a {@code cp -a} of the origin, and the
 * origin never changes. {@code -Dregionfs.steps=N} makes more calls.
 */
@SuppressWarnings("try") // closing a cluster waits
class PrivateCopyIT {
  private final String start =
      """
      set -e; umask 022
      export rule='/usr/bin/python3 %s' seed=%d STEPS=%d
      """
          .formatted(
              Shell.TOP.resolve("src/test/resources/private_copy.py"),
              Seeds.choose(),
              Integer.getInteger("regionfs.steps", 150));

  @Test
  void twoHostsFindWhatACopyHasAlsoAfterARefreshAndARestart() throws Exception {
    try (ClusterFixture cluster = ClusterFixture.asUser(2, "after-6.8")) {
      cluster.shell.run("install", "-d", "-o", "nobody", cluster.directory + "/work").succeeded();
      asUser(
          cluster,
          """
          $rule origin $seed origin; cp -a origin plain; cp -a origin before
          $R cache add --writable origin $one
          $rule held $seed plain $one $two; $rule change 1$seed plain $one $two
          $R cache refresh $one | grep '0 added, 0 replaced, 0 removed'
          $rule same plain $one $two
          """);
      cluster.cluster("kill", "meta").succeeded();
      cluster.cluster("start", "meta").succeeded();
      asUser(
          cluster,
          """
          $R cache refresh $one; $rule change 2$seed plain $one $two
          $rule same plain $one $two; $rule same before origin
          """);
    }
  }

  @Test
  @Tag("full")
  void programsThatRaceForTheFirstWriteShareOneCopyAndItsLocks() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2)) {
      String script =
          """
          mkdir origin; for n in $(seq 20); do echo first >origin/log$n; echo 0 >origin/count$n; done
          touch origin/lock; truncate -s 65M origin/huge origin/moved origin/removed
          $R cache add --writable origin $one >/dev/null
          work() {
            for n in $(seq 20); do
              echo more >>$1/log$n
              flock $1/count$n sh -c 'n=$(cat $0); echo $((n + 1)) >$0' $1/count$n
            done
          }
          for top in $one $two $one $two; do work $top & started="$started $!"; done
          for job in $started; do wait $job; done
          cat $one/log* | sort | uniq -c; cat $two/count* | uniq -c
          flock $one/lock sh -c 'exec 9>$0; flock -n 9 || echo excluded' $two/lock
          echo small >>$one/huge; mv $one/moved $one/there; rm $one/removed
          cd $two; stat -c '%n %s' huge there; [ ! -e moved ]; [ ! -e removed ]
          """;
      assertThat(onHost(cluster, cluster.directory.toString(), script).lines().map(String::strip))
          .containsExactly(
              "20 first", "80 more", "20 4", "excluded", "huge 68157446", "there 68157440");
    }
  }

  @Test
  @Tag("full")
  void earlierFilesAdmitNoFurtherUsersWhenTheirDirectoryBecomesACache() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2)) {
      String script =
          """
          mkdir -p origin/{private,denied,others/below,open} $one/{private,denied,others/below,open}
          for name in same origin private/file denied/file others/below/file open/file; do echo bytes >$one/$name; done
          echo bytes | tee origin/same >origin/origin
          chmod 700 $one/private $one/others; chmod 600 $one/same; setfacl -m u:1236:- $one/denied
          chown 1236 origin/others
          $R cache add --writable origin $one >/dev/null
          for name in same private/file denied/file others/below/file open/file; do
            ! setpriv --reuid 1236 --regid 1236 --clear-groups cat $two/$name >/dev/null 2>&1 || echo $name
          done
          cat $two/{same,private/file,denied/file,others/below/file} | uniq
          getfattr --only-values -n user.regionfs.origin $two/origin
          """;
      assertThat(onHost(cluster, cluster.directory.toString(), script).lines())
          .containsExactly("open/file", "bytes", "origin");
    }
  }

  @Test
  @Tag("full")
  void lmdbReadsWithoutItsLockFileAlsoIfALoadHasBroughtOne() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2)) {
      String script =
          """
          lmdb() { /usr/bin/python3 -c "import lmdb, sys"$'\\n'"$1" "$2"; }
          put='with lmdb.open(sys.argv[1]).begin(write=True) as turn: turn.put(b"key", sys.argv[1][-5:].encode())'
          get='print(lmdb.open(sys.argv[1], readonly=True).begin().get(b"key").decode())'
          lmdb "$put" first; mkdir saved; cp first/lock.mdb saved; tar -C saved -cf saved.tar lock.mdb
          $R cache add --writable first $one >/dev/null; $R load saved.tar $one >/dev/null
          lmdb "$get" $two; (: <>$two/lock.mdb) 2>&1 | grep -o 'Read-only file system'
          touch $one/data.mdb; lmdb "$put" $one; lmdb "$get" $two
          """;
      assertThat(onHost(cluster, cluster.directory.toString(), script).lines())
          .containsExactly("first", "Read-only file system", "cache");
    }
  }

  @Test
  @Tag("full")
  void programsOfOneHostLinkAFileAtOnce() throws Exception {
    try (ClusterFixture cluster = ClusterFixture.asUser(2, "after-6.8")) {
      cluster.shell.run("install", "-d", "-o", "nobody", cluster.directory + "/work").succeeded();
      String script =
          """
          mkdir origin; for n in $(seq 20); do head -c 300000 /dev/urandom >origin/$n; done
          $R cache add --writable origin $one >/dev/null
          /usr/bin/python3 - $one <<'END'
          import os, sys, threading
          from concurrent.futures import ThreadPoolExecutor
          together = threading.Barrier(3, timeout=60)
          def link(source: str, name: str) -> None:
              together.wait()
              os.link(source, f"{source}.{name}")
          with ThreadPoolExecutor(3) as threads:
              for n in range(1, 21):
                  source = f"{sys.argv[1]}/{n}"
                  if n % 2:  # the original outlives its copying
                      os.open(source, os.O_RDONLY)
                  list(threads.map(link, [source] * 3, "abc"))
          END
          stat -c %h $one/* $two/* | uniq -c
          """;
      assertThat(onHost(cluster, cluster.directory + "/work", script).strip()).isEqualTo("160 4");
    }
  }

  @Test
  @Tag("full")
  void aRefreshNamesTheOriginsChangesThatCopiesAndRemovalsHide() throws Exception {
    try (ClusterFixture cluster = ClusterFixture.asUser(2, "after-6.8")) {
      cluster.shell.run("install", "-d", "-o", "nobody", cluster.directory + "/work").succeeded();
      asUser(
          cluster,
          """
          mkdir origin; for name in appended touched removed same opened; do echo old >origin/$name; done
          $R cache add --writable origin $one
          echo more >>$one/appended; touch $two/touched; rm $one/removed; echo own >$one/same
          : <>$one/opened; flock $two/opened true
          $R cache refresh $one 2>said; [ ! -s said ]
          for name in appended touched removed opened; do echo new >origin/$name; done
          """);
      cluster.cluster("kill", "meta").succeeded();
      cluster.cluster("start", "meta").succeeded();
      String script =
          """
          $R cache refresh $one 2>&1 | grep -oE 'changes to [0-9]+ files|origin/[a-z]+' | sort
          cp -a origin/appended origin/touched origin/removed $two
          $R cache refresh $one 2>&1 >/dev/null; cat $one/appended $one/opened
          """;
      assertThat(onHost(cluster, cluster.directory + "/work", script).lines())
          .containsExactly(
              "changes to 3 files",
              "origin/appended",
              "origin/removed",
              "origin/touched",
              "new",
              "new");
    }
  }

  @Test
  @Tag("full")
  void theNextJobFindsTheChangesOnTopOfTheOrigin() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      Shell.Result first =
          inJobs(
              hosts,
              """
              $rule origin $seed origin; cp -a origin plain
              job --hosts gpu01,gpu02 --persist data=target 'ssh gpu02 $rule change 1$seed $PWD/plain /tmp/m/data'
              """);
      assertThat(first.err()).contains("has no generations yet").doesNotContain("shows an origin");
      Shell.Result second =
          inJobs(
              hosts,
              """
              job --hosts gpu01 --persist data=target '$rule same plain /tmp/m/data
                $rule change 2$seed plain /tmp/m/data; regionfs save /tmp/m saved.tar'
              """);
      assertThat(second.err()).contains("loading generation").doesNotContain("newer than");
      var _ =
          inJobs(
              hosts,
              "job --hosts gpu01 'regionfs load saved.tar /tmp/m; $rule same plain /tmp/m/data'");
      Shell.Result later =
          inJobs(
              hosts,
              """
              echo 1 >plain/later; touch -d 2001-01-01 plain/with-old-time; cp -a plain/later plain/with-old-time origin
              job --hosts gpu01 --persist data=target '$rule same plain /tmp/m/data; rm plain/later /tmp/m/data/later'
              job --hosts gpu01 --persist data=target '$rule same plain /tmp/m/data'
              """);
      assertThat(later.err())
          .contains("2 files of the origin in /tmp/m/data are newer than generation");
    }
  }

  /** {@code job OPTION... SCRIPT} runs the script in a cluster with a writable cache. */
  private Shell.Result inJobs(SshHosts hosts, String script) throws Exception {
    String job =
        """
        job() {
          regionfs run /tmp/m --memory 128M --cache data=origin --cache-writable "${@:1:$#-1}" -- sh -ec "${@: -1}"
        }
        """;
    return hosts.on("gpu01", start + job + script).succeeded();
  }

  private void asUser(ClusterFixture cluster, String script) throws Exception {
    var _ = onHost(cluster, cluster.directory + "/work", script);
  }

  /** $R is the program. $one and $two are the cache in the mounts of both hosts. */
  private String onHost(ClusterFixture cluster, String directory, String script) throws Exception {
    String names =
        "R=%s one=%s/cache two=%s/cache\n"
            .formatted(Shell.REGIONFS, cluster.mnt(1), cluster.mnt(2));
    return cluster
        .exec(1, "env", "-C", directory, "bash", "-c", start + names + script)
        .succeeded()
        .out();
  }
}
