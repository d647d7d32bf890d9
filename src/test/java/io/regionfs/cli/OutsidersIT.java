package io.regionfs.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A second user of a host, another host and a container learn or change only what the first user
 * has opened to them. The user guest takes the steps of {@code steps.sh} on gpu01, with a marked
 * name and marked bytes, and the three others search for these.
 */
@Tag("full")
class OutsidersIT {
  static final Path FILES = Shell.TOP.resolve("src/test/resources/outsiders");

  /** Defines 'as USER COMMAND...', which runs in the user's home. */
  private static final String AS =
      """
      set -e; exec 2>&1; unset XDG_RUNTIME_DIR REGIONFS_SECRET_FILE; shared=$PWD
      as() { setpriv --reuid $1 --regid $(id -g $1) --clear-groups env -C $1 HOME="$PWD/$1" "${@:2}"; }
      """;

  /** Arguments: the host, the port of the metadata service, and all ports. */
  private static final String NETWORK =
      """
      python3 "${0%/*}/search.py" ports "$1" "${@:3}"
      for option in '' --no-secret; do
        if timeout 20 regionfs meta status --meta "$1:$2" $option >/dev/null 2>&1; then
          echo "leak: the metadata service admits a stranger"
        fi
      done
      """;

  /** Has one empty directory of the mount, read-only, and the network of its host. */
  private static final String CONTAINER =
      """
      mount --bind /mnt/r/given /opt; mount -o remount,bind,ro /opt; cd /
      for hidden in /mnt /dev/shm "$HOME" /tmp/regionfs-*; do
        if [ -d "$hidden" ]; then mount -t tmpfs none "$hidden"; fi
      done
      for command in 'status --json' 'top --json -n 1'; do
        regionfs $command /opt >/dev/shm/said
        if grep -q patient-47 /dev/shm/said; then echo "leak: $command in a container"; fi
      done
      if regionfs quota set /opt --files 1; then echo "leak: a container sets a quota"; fi
      bash "${0%/*}/network" "$@"
      """;

  private final Set<String> leaks = new TreeSet<>();

  @SuppressWarnings("NullAway.Init")
  private SshHosts hosts;

  private String on(String host, String script) throws Exception {
    String said = hosts.on(host, AS + script).succeeded().out();
    said.lines().filter(line -> line.startsWith("leak: ")).forEach(leaks::add);
    return said;
  }

  private void guest(String... steps) throws Exception {
    for (String step : steps) {
      on("gpu01", "as guest bash $shared/steps.sh " + step);
    }
  }

  @BeforeEach
  void makeHosts() throws Exception {
    hosts = new SshHosts(2);
    for (String file : Set.of("steps.sh", "search.py")) {
      Files.copy(FILES.resolve(file), hosts.shared.resolve(file));
    }
    Files.writeString(hosts.shared.resolve("network"), NETWORK);
    Files.writeString(hosts.shared.resolve("container"), CONTAINER);
    on("gpu01", "for user in root guest colleague; do install -d -m 755 -o $user $user; done");
    assumeThat(
            on(
                "gpu01",
                "as guest /usr/bin/test -x '%s' && echo yes || :".formatted(Shell.REGIONFS)))
        .as("other users can read the checkout")
        .contains("yes");
    for (String host : Set.of("gpu01", "gpu02")) {
      on(host, "as colleague python3 ../search.py processes >>command-lines 2>&1 &");
    }
    guest("prepare");
  }

  @AfterEach
  void removeHosts() throws Exception {
    if (hosts != null) {
      hosts.close();
    }
  }

  private void searchFiles() throws Exception {
    for (String host : Set.of("gpu01", "gpu02")) {
      on(host, "as colleague python3 ../search.py files /tmp /dev/shm /run /mnt $shared/guest");
    }
  }

  /** Returns the port of the metadata service, and then all ports. */
  private String searchPorts(String owner) throws Exception {
    String ports =
        on(
                "gpu01",
                """
                as %s regionfs status --json /mnt/r | python3 -c 'import json, sys
                print(json.load(sys.stdin)["metadata"]["replicas"][0]["address"].split(":")[-1])'
                ss -Hltn | awk '{ sub(/.*:/, "", $4) } $4 != 22 { print $4 }'\
                """
                    .formatted(owner))
            .replace('\n', ' ');
    for (String host : Set.of("gpu01", "gpu02")) {
      on(host, "as colleague bash ../network gpu01 " + ports);
    }
    return ports;
  }

  private void searchRunningCluster() throws Exception {
    on("gpu01", "as guest unshare -rm bash -e $shared/container gpu01 " + searchPorts("guest"));
    searchFiles();
  }

  private void assertNoLeaks() throws Exception {
    searchFiles();
    guest("check_copies");
    assertThat(on("gpu01", "cat command-lines")).doesNotContain("Traceback");
    assertThat(leaks).isEmpty();
  }

  @Test
  void theSearchFindsWhatIsOpen() throws Exception {
    on("gpu01", "as guest sh -c 'chmod -R go+rX out; echo x >state/log; sleep 1; : patient-4711'");
    searchFiles();
    on("gpu01", "cat command-lines");
    assertThat(String.join("\n", leaks))
        .contains("closed/patient-4711: a marked name", "open/file: marked bytes")
        .contains("state/log: can be read", "a command line");
  }

  @Test
  void aMountOfItsOwn() throws Exception {
    guest("start_mount", "look", "change");
    searchRunningCluster();
    guest("crash", "end_mount");
    searchFiles();
    guest("clear_mount");
    assertNoLeaks();
  }

  @Test
  void aServiceAndAMount() throws Exception {
    guest("start_meta", "administer");
    searchRunningCluster();
    assertNoLeaks();
  }

  @Test
  void rootsMountForAllUsers() throws Exception {
    on("gpu01", "cd guest; bash $shared/steps.sh start_fstab");
    guest("use_roots_mount");
    var _ = searchPorts("root");
    String said =
        on(
            "gpu01",
            """
            for command in 'top --json -n 1' 'du --json' 'cache list --json' 'quota list --json'; do
              as colleague regionfs $command /mnt/r || :
            done\
            """);
    assertThat(said).contains("data/cache").doesNotContain("patient-4711");
    assertNoLeaks();
  }

  @Test
  void aClusterOfUp() throws Exception {
    guest("start_up");
    searchRunningCluster();
    guest("end_up");
    assertNoLeaks();
  }

  @Test
  void aJobOfRun() throws Exception {
    guest("start_run");
    searchRunningCluster();
    guest("end_run");
    assertNoLeaks();
  }
}
