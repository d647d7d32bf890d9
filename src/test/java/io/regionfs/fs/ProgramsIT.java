package io.regionfs.fs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.testing.cluster.CommonCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Programs that people use, in one directory on two hosts in turn: each step continues what the
 * other host has left, and says what it says on tmpfs.
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ProgramsIT extends CommonCluster {
  private static final String ENVIRONMENT =
      """
      export LC_ALL=C HOME=/nonexistent GIT_CONFIG_COUNT=1
      export GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0='*'
      export GIT_AUTHOR_NAME=a GIT_AUTHOR_EMAIL=a@a GIT_COMMITTER_NAME=a GIT_COMMITTER_EMAIL=a@a
      export GIT_AUTHOR_DATE='2020-01-01T00:00:00Z' GIT_COMMITTER_DATE='2020-01-01T00:00:00Z'
      """;

  private Path tmpfs = Path.of("");

  @BeforeAll
  void makeTmpfs() throws Exception {
    tmpfs = Files.createTempDirectory(Path.of("/dev/shm"), "regionfs-programs-");
  }

  @AfterAll
  void removeTmpfs() throws Exception {
    new ProcessBuilder("rm", "-r", tmpfs.toString()).start().waitFor();
  }

  /** Host 1 does the first step, host 2 the second and so on. */
  private void compare(String program, String... steps) throws Exception {
    assumeThat(cluster.shell.run("sh", "-c", "command -v " + program).exit())
        .as(program + " is installed")
        .isZero();
    String directory = "of-" + program;
    Files.createDirectory(tmpfs.resolve(directory));
    Files.createDirectory(cluster.mnt(1).resolve(directory));
    for (int step = 0; step < steps.length; step++) {
      int host = step % 2 + 1;
      assertThat(said(cluster.mnt(host).resolve(directory), steps[step]))
          .as("step %d, host %d: %s", step, host, steps[step])
          .isEqualTo(said(tmpfs.resolve(directory), steps[step]));
    }
  }

  private List<String> said(Path directory, String step) throws Exception {
    Shell.Result result =
        cluster.shell.run("bash", "-c", ENVIRONMENT + "cd " + directory + " || exit\n" + step);
    return List.of(
        result.out().replace(directory.toString(), "TOP"),
        result.err().replace(directory.toString(), "TOP"),
        "exit code " + result.exit());
  }

  @Test
  void git() throws Exception {
    compare(
        "git",
        "git init -q -b main --bare bare && git clone -q bare one 2>/dev/null; ls -A one",
        """
        cd one; mkdir -p d/e; for i in {1..5}; do echo "line $i" >d/e/f$i; done
        git add . && git commit -qm first && git push -q origin main; git rev-parse HEAD
        """,
        "git clone -q bare two; cd two && git status --short && git rev-parse HEAD && git fsck",
        """
        cd two; git mv d x && echo more >>x/e/f1 && git commit -qam second
        git push -q origin main; git rev-parse HEAD
        """,
        """
        cd one; git pull -q --rebase && git status --short; git gc -q --prune=now && git fsck
        git rev-parse HEAD; find .git/objects -type f | wc -l
        """,
        "cd one; git checkout -q -b side HEAD~1 && git merge -q main; git branch -a; git diff main",
        "cd bare; git gc -q; git count-objects; git fsck",
        "cd two; git fetch -q; git repack -adq; git reset -q --hard HEAD~1; git status -s; ls . d/e");
  }

  @Test
  void mailInDirectories() throws Exception {
    String open = "import mailbox; m = mailbox.Maildir('mail', factory=None)\n";
    compare(
        "python3",
        python(open + "for i in range(5): m.add('Subject: %d\\n\\ntext' % i)\nprint(len(m))"),
        python(
            open
                + """
                for key in m.keys():
                  mail = m[key]; mail.set_subdir('cur'); mail.add_flag('S'); m[key] = mail
                print(sorted(mail['Subject'] for mail in m))
                """),
        "ls mail mail/new; ls mail/cur | grep -c S",
        python(open + "for key in list(m.keys())[:2]: m.remove(key)\nm.clean(); print(len(m))"),
        // A mailbox in one file, under its lock file and a lock of the kernel.
        python("import mailbox; m = mailbox.mbox('box'); m.lock(); m.add('a'); m.close()"),
        python("import mailbox; m = mailbox.mbox('box'); m.lock(); m.add('b'); m.close()"),
        "grep -c ^From box; ls",
        // The dictionary of Python's standard library that lies in files.
        python("import shelve; s = shelve.open('s'); s.update({str(i): i for i in range(20)})"),
        python("import shelve; s = shelve.open('s'); del s['3']; s['x'] = sum(s.values())"),
        python("import shelve; s = shelve.open('s', 'r'); print(len(s), s['x'], '3' in s)"));
  }

  private static String python(String program) {
    return "python3 - <<'END'\n" + program + "\nEND\n";
  }

  @Test
  void sqlite() throws Exception {
    String look = "select count(*), sum(b) from t; pragma integrity_check";
    String fill =
        "create table t(a integer primary key, b);"
            + "with recursive n(i) as (select 1 union all select i + 1 from n where i < 500)"
            + " insert into t select i, i * i from n;";
    compare(
        "sqlite3",
        "sqlite3 d 'pragma journal_mode=delete;" + fill + look + "'",
        "sqlite3 d 'begin immediate; update t set b = b + 1; commit;" + look + "'; ls",
        "sqlite3 d 'begin; delete from t where a % 2; rollback; vacuum;" + look + "'; ls",
        "sqlite3 w 'pragma journal_mode=wal;" + fill + look + "'",
        "sqlite3 w 'update t set b = b + 1;" + look + "'; ls",
        "sqlite3 w 'pragma wal_checkpoint(truncate); delete from t where a % 3 = 0;" + look + "'",
        "sqlite3 w '" + look + "'; ls");
  }

  @Test
  void rsync() throws Exception {
    String copy = "rsync -aHAXS --delete source/ copy/";
    compare(
        "rsync",
        """
        mkdir -p source/d/empty; seq 20000 >source/d/f; ln source/d/f source/hard
        ln -s d/f source/link; truncate -s 1M source/sparse; chmod 640 source/d/f
        """,
        copy + "; diff -r --no-dereference source copy && stat -c '%a %h %s' copy/d/f",
        "echo more >>source/d/f; rm source/link; touch -d 2001-01-01 source; " // rsync compares
            // seconds
            + copy
            + " --inplace -i | cut -c1-4",
        copy + " -ni; rsync -a --link-dest=../copy source/ next/; stat -c %h next/d/f copy/d/f",
        "rsync -a --remove-source-files next/ last/; find next last -type f | sort");
  }

  @Test
  void logrotate() throws Exception {
    String rotate = "logrotate -s $PWD/state rules";
    String rules =
        "printf '%s {\\n rotate 2\\n size 1\\n create 0644\\n compress\\n delaycompress\\n}\\n'"
            + " $PWD/logs/a >rules; chmod 644 rules; mkdir -m 755 logs; ";
    compare(
        "logrotate",
        rules + "echo 1 >logs/a; " + rotate,
        "echo 2 >>logs/a; " + rotate + "; ls logs",
        "echo 3 >>logs/a; " + rotate + "; ls logs; cat logs/a.1; zcat logs/a.2.gz",
        "sed -i 's/create 0644/copytruncate/' rules; echo 4 >>logs/a; " + rotate,
        "ls logs; cat logs/a.1; zcat logs/a.2.gz; stat -c %s logs/a");
  }

  @Test
  void make() throws Exception {
    compare(
        "make",
        "printf 'b: a\\n\\tcat a a >b\\na:\\n\\techo 1 >a\\nclean:\\n\\trm a b\\n' >Makefile; make",
        "make; make -q; echo $?; sleep 0.01; echo 2 >a; make; cat b",
        "make -q; echo $?; sleep 0.01; touch a; make; make -q; echo $?",
        "make; make clean; ls");
  }

  @Test
  void tarAndFind() throws Exception {
    compare(
        "tar",
        "mkdir -p s/d/empty s/e; seq 9999 >s/d/f; ln s/d/f s/hard; ln -s d s/link; tar -cf t s",
        "mkdir x; tar -C x -xpf t; tar -C x -df t && diff -r s x/s && stat -c '%a %h' x/s/hard",
        // Each host has a device number of its own for the filesystem.
        "tar --listed-incremental=l --no-check-device -cf t0 x; echo new >x/new; rm x/s/d/f",
        "tar --listed-incremental=l --no-check-device -cf t1 x; tar -tf t1 | sort",
        "find . -type f | sort; find . -samefile s/hard | sort; find . -type d -empty | sort",
        "find x -depth -delete; find s -links +1 | sort; ls");
  }
}
