package io.regionfs.cli.status;

import io.regionfs.cli.lookup.ChosenMount;
import io.regionfs.cli.lookup.HostNames;
import io.regionfs.cli.lookup.MountQuestion;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.OutputWidth;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.state.RunningMounts;
import java.io.PrintWriter;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The hosts of a cluster. */
@Command(
    name = "host",
    sortOptions = false,
    description = "List the hosts, or forget one that is gone.",
    commandListHeading = "%nCommands:%n")
public final class HostCommand implements Runnable {
  @Spec private @Nullable CommandSpec spec;

  @Override
  public void run() {
    if (spec != null) {
      throw new ParameterException(spec.commandLine(), "a command is missing: list or forget");
    }
  }

  @Command(
      name = "list",
      sortOptions = false,
      description = "List all hosts and their memory, including hosts that are down.")
  int list(@Mixin MountQuestion question) {
    var _ =
        question.ask(
            ControlCommand.HOSTS,
            new ControlCommand.Empty(),
            (answer, out) ->
                StatusText.hosts(answer.hosts(), true)
                    .lines(OutputWidth.ofOutput())
                    .forEach(out::println));
    return ExitCodes.DONE;
  }

  @Command(
      name = "forget",
      sortOptions = false,
      description = {
        "Remove a host that will not come back.",
        "%nFirst remove the files that this host stores as their home, and wait until its"
            + " replicas have been rebuilt on other hosts. A forgotten host can join again. A host"
            + " without files is forgotten automatically after a day.%n"
      })
  int forget(
      @Parameters(paramLabel = "NAME", description = "The host's name, as in 'host list'.")
          String typed,
      @Parameters(
              paramLabel = "DIR",
              arity = "0..1",
              description = "A mount, or a path in it. Default: the only mount.")
          @Nullable Path directory) {
    RunningMounts.Entry node = ChosenMount.of(directory);
    String name = HostNames.of(typed, node);
    var _ = node.control().ask(ControlCommand.HOST_FORGET, new HostMessages.Forget(name));
    if (spec != null) {
      PrintWriter out = spec.commandLine().getOut();
      out.println(name + " is forgotten");
      out.flush();
    }
    return ExitCodes.DONE;
  }
}
