package io.regionfs.cli.files;

import static io.regionfs.cli.output.Table.number;
import static io.regionfs.cli.output.Table.text;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.Users;
import io.regionfs.cli.lookup.MountQuestion;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.OutputWidth;
import io.regionfs.cli.output.Table;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.QuotaMessages;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Shows the quotas of a filesystem. */
@Command(
    name = "list",
    sortOptions = false,
    description = {
      "List the quotas and their usage.",
      "%nA directory's usage includes everything below it. A removed file counts while it"
          + " is open. Ordinary users see their own quota, and those of the directories that"
          + " they can see.%n"
    })
final class QuotaListCommand implements Callable<Integer> {

  @Mixin private final MountQuestion question = new MountQuestion();

  @Override
  public Integer call() {
    var _ =
        question.ask(
            ControlCommand.QUOTA_LIST, new ControlCommand.Empty(), QuotaListCommand::print);
    return ExitCodes.DONE;
  }

  private static void print(QuotaMessages.Quotas answer, PrintWriter out) {
    if (answer.quotas().isEmpty()) {
      out.println("no quota is set");
      return;
    }
    Table table =
        new Table(number("memory"), number("limit"), number("files"), number("limit"), text("of"));
    for (QuotaMessages.Quota quota : answer.quotas()) {
      table.row(
          SizeFormat.format(quota.bytes()),
          quota.maxBytes() == null ? "none" : SizeFormat.format(quota.maxBytes()),
          CountFormat.format(quota.files()),
          quota.maxFiles() == null ? "none" : CountFormat.format(quota.maxFiles()),
          subject(quota));
    }
    table.lines(OutputWidth.ofOutput()).forEach(out::println);
  }

  static String subject(QuotaMessages.Subject quota) {
    Long number = quota.user();
    if (number != null) {
      String name = Users.nameOf(number.intValue());
      return "user " + (name == null ? number : name + " (" + number + ")");
    }
    String path = quota.directory();
    return path == null ? "a directory that was removed and is still open" : path;
  }
}
