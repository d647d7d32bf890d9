package io.regionfs.cli.files;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.cli.lookup.MountQuestion;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.QuotaMessages;
import java.io.PrintWriter;
import java.util.Objects;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Counts what counts for quotas again. */
@Command(
    name = "check",
    sortOptions = false,
    description = {
      "Recount files and memory, and compare with the quotas.",
      "%nDirectory updates wait while the metadata service counts, which takes less than a"
          + " second per three million files. The exit code is 1 if a difference is not repaired,"
          + " or if a host does not answer.%n"
    })
final class QuotaCheckCommand implements Callable<Integer> {

  @Option(names = "--repair", description = "Correct the counts.")
  private boolean repair;

  @Mixin private final MountQuestion question = new MountQuestion();

  @Override
  public Integer call() {
    QuotaMessages.Check check = new QuotaMessages.Check(repair);
    return question.ask(ControlCommand.QUOTA_CHECK, check, this::print).right()
        ? ExitCodes.DONE
        : ExitCodes.FAILED;
  }

  private void print(QuotaMessages.Checked answer, PrintWriter out) {
    String done = repair ? " (repaired)" : "";
    for (QuotaMessages.Difference quota : answer.differences()) {
      out.printf(
          "%s: %s and %s counted, but %s and %s in use%s%n",
          QuotaListCommand.subject(quota),
          CountFormat.files(quota.files()),
          SizeFormat.format(quota.bytes()),
          quota.filesFound(),
          SizeFormat.format(quota.bytesFound()),
          done);
    }
    if (answer.misplaced() != 0) {
      out.println(
          CountFormat.of(answer.misplaced(), "file is", "files are")
              + " counted for the wrong directory"
              + done);
    }
    for (QuotaMessages.HostChecked host : answer.hosts()) {
      if (host.error() != null) {
        out.println(host.name() + " was not asked: " + host.error());
      } else if (!host.isRight()) {
        long different = Objects.requireNonNullElse(host.different(), 0L);
        out.println(
            CountFormat.files(different)
                + " of "
                + host.name()
                + (different == 1 ? " uses" : " use")
                + " more or less memory than is counted"
                + done);
      }
    }
    out.println(
        CountFormat.files(Math.max(0, answer.files() - 1)) // without the root
            + " checked: "
            + (answer.right() ? "the quotas are right" : "see above"));
  }
}
