package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Seeds;
import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * If a stage-out, {@code save} or {@code persist} exits with 0, its copy has all that a plain
 * directory has after the same seeded changes, except the files of a cache's origin.
 */
@SuppressWarnings("try") // the fixture may be interrupted
class CopyRuleIT {
  /** {@code job OPTION... -- SCRIPT} runs the script in a cluster with a writable cache. */
  private static String start() {
    return """
    set -e; umask 022
    export rule='/usr/bin/python3 %s' seed=%d
    $rule origin origin; mkdir plain; cp -r origin plain/data
    job() {
      regionfs run /tmp/m --memory 64M --cache w/data=origin --cache-writable "${@:1:$#-1}" sh -ec "${@: -1}"
    }
    $rule change 1$seed plain $PWD/origin
    """
        .formatted(Shell.TOP.resolve("src/test/resources/copy_rule.py"), Seeds.choose());
  }

  @Test
  void eachCopyHasWhatAPlainDirectoryHas() throws Exception {
    String script =
        """
        job --hosts gpu01 --stage-out out --persist w=target -- '
          $rule change 1$seed /tmp/m/w $PWD/origin; regionfs save /tmp/m/w saved.tar'
        $rule new plain out/w origin
        mkdir unpacked; tar -xpf saved.tar -C unpacked; $rule new plain unpacked origin
        job --hosts gpu01 --persist w=target -- '$rule same plain /tmp/m/w'
        """;
    try (SshHosts hosts = new SshHosts(1)) {
      hosts.on("gpu01", start() + script).succeeded();
    }
  }

  @Test
  @Tag("full")
  void newFilesComeBackAmongThoseOfTheOrigin() throws Exception {
    String script =
        """
        job --hosts gpu01,gpu02 --stage-out out -- '
          ssh gpu02 $rule change 1$seed /tmp/m/w $PWD/origin; regionfs save /tmp/m/w saved.tar
          regionfs save /tmp/m/w/data whole.tar'
        mkdir whole; tar -xpf whole.tar -C whole; ls whole/sample whole/test/deep/sample
        job --hosts gpu01 --stage-in out --stage-out out --stage-out-delete -- '
          $rule same plain /tmp/m/w
          for tree in plain /tmp/m/w; do $rule change 2$seed $tree $PWD/origin; done
          regionfs save --overwrite /tmp/m/w saved.tar'
        $rule new plain out/w origin
        job --hosts gpu01 -- 'regionfs load saved.tar /tmp/m/w; $rule same plain /tmp/m/w'
        """;
    try (SshHosts hosts = new SshHosts(2)) {
      hosts.on("gpu01", start() + script).succeeded();
    }
  }

  @Test
  @Tag("full")
  void requeuedJobsKeepTheNewFilesOfACache() throws Exception {
    String script =
        """
        job --hosts gpu01,gpu02 --persist w=target -- '
          ssh gpu02 $rule change 1$seed /tmp/m/w $PWD/origin'
        job --hosts gpu01,gpu02 --persist w=target -- '
          $rule same plain /tmp/m/w
          for tree in plain /tmp/m/w; do $rule change 2$seed $tree $PWD/origin; done'
        job --hosts gpu01 --persist w=target -- '
          $rule same plain /tmp/m/w; seq 400000 >/tmp/m/w/data/train/half; exit 137' || test $? = 137
        job --hosts gpu01 --persist w=target -- '$rule same plain /tmp/m/w'
        regionfs load target loaded; $rule new plain loaded origin
        """;
    try (SshHosts hosts = new SshHosts(2)) {
      hosts.on("gpu01", start() + script).succeeded();
    }
  }

  @Test
  @Tag("full")
  void newAndChangedFilesComeBackOnTopOfThoseOfTheOrigin() throws Exception {
    String script =
        """
        job --hosts gpu01 --persist w/data=target --stage-out out --stage-out-from w/data/train -- '
          echo mine >/tmp/m/w/data/train/index'
        cat out/index out/cats/sample; echo; stat -c %a out
        echo theirs >origin/train/index
        job --hosts gpu01 --persist w/data=target --stage-out changed -- '
          cd /tmp/m/w/data; cat train/index; echo " and more" >>train/cats/sample'
        cat changed/w/data/train/cats/sample
        job --hosts gpu01 --stage-in changed -- 'cd /tmp/m/w/data/train; cat index cats/sample'
        """;
    try (SshHosts hosts = new SshHosts(1)) {
      assertThat(hosts.on("gpu01", start() + script).succeeded().out())
          .isEqualTo(
              "mine\n/train/cats\n755\nmine\n/train/cats and more\nmine\n/train/cats and more\n");
    }
  }
}
