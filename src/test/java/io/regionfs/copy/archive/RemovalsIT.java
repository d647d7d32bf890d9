package io.regionfs.copy.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A writable cache's removals reach the next job through copies in ordinary directories. */
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class RemovalsIT {
  /** {@code change} runs on a plain copy too, with which {@code same} compares a cache. */
  private static final String FUNCTIONS =
      """
      set -e
      job() { regionfs run /tmp/m --hosts gpu01 --memory 64M "${@:1:$#-1}" -- bash -ec "${!#}"; }
      change() (
        cd "$1"; rm top a/b/bad a/back a/link a/many-*; rm -r gone again
        mkdir again; echo new >again/new; chmod 750 own; echo 1 >note
      )
      list() ( cd "$1"; find . -mindepth 1 -printf '%p %y %m\\n' | sort )
      same() { diff <(list plain) <(list "$1"); diff -r plain "$1"; }
      export -f change list same
      """;

  private static final String ORIGIN =
      """
      umask 022; mkdir -p origin/{a/b,gone/deep,again,own}
      touch origin/{top,a/b/{bad,good},a/back,gone/deep/f,again/old,own/f} origin/a/many-{1..600}-long-name
      ln -s b origin/a/link
      cp -a origin plain; change plain
      """;

  private static void run(String script) throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      Shell.Result result = hosts.on("gpu01", FUNCTIONS + ORIGIN + script + "echo end");
      assertThat(result.succeeded().out()).endsWith("end\n");
      assertThat(result.err()).doesNotContain(RemovalList.NAME);
    }
  }

  @Test
  void throughAnEditedGenerationAndArchives() throws Exception {
    run(
        """
        cache=(--cache data=origin --cache-writable --persist data=saved)
        job "${cache[@]}" 'change /tmp/m/data'
        regionfs load saved copy; regionfs load saved copy --overwrite
        for edited in copy plain; do echo mine >$edited/a/back; echo 2 >$edited/note; done
        regionfs persist copy saved
        cp -r copy second; tar -C second -cf gnu.tar .
        job "${cache[@]}" '
          same /tmp/m/data
          mkdir /tmp/m/ordinary; regionfs load saved /tmp/m/ordinary; regionfs save /tmp/m/ordinary own.tar
          for name in own gnu; do
            regionfs cache add --writable origin /tmp/m/$name
            list /tmp/m/$name >/dev/null
            regionfs load $name.tar /tmp/m/$name; same /tmp/m/$name
          done'
        """);
  }

  @Test
  void throughAStageOutAndAStageIn() throws Exception {
    run(
        """
        cache=(--cache data=origin --cache-writable --stage-out out)
        job "${cache[@]}" 'change /tmp/m/data'
        job "${cache[@]}" --stage-in out --stage-out-delete 'same /tmp/m/data; rm {plain,/tmp/m/data}/a/b/good'
        job "${cache[@]}" --stage-in out 'same /tmp/m/data'
        """);
  }
}
