package io.regionfs.cli;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.Release;
import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.cli.bench.BenchCommand;
import io.regionfs.cli.bench.FabricCommand;
import io.regionfs.cli.cache.CacheCommand;
import io.regionfs.cli.cache.EvictCommand;
import io.regionfs.cli.cache.LocalCommand;
import io.regionfs.cli.cache.PrefetchCommand;
import io.regionfs.cli.cache.SealCommand;
import io.regionfs.cli.doctor.DoctorCommand;
import io.regionfs.cli.files.CheckCommand;
import io.regionfs.cli.files.DuCommand;
import io.regionfs.cli.files.FindCommand;
import io.regionfs.cli.files.QuotaCommand;
import io.regionfs.cli.files.RefreshCommand;
import io.regionfs.cli.files.RegionCommand;
import io.regionfs.cli.help.CommandGroup;
import io.regionfs.cli.help.CompletionCommand;
import io.regionfs.cli.help.HelpOption;
import io.regionfs.cli.help.ManPagesCommand;
import io.regionfs.cli.meta.MetaCommand;
import io.regionfs.cli.mount.CsiCommand;
import io.regionfs.cli.mount.MountCommand;
import io.regionfs.cli.mount.RestartCommand;
import io.regionfs.cli.mount.SecretCommand;
import io.regionfs.cli.mount.UmountCommand;
import io.regionfs.cli.options.Hints;
import io.regionfs.cli.options.ValueSyntax;
import io.regionfs.cli.output.EscapingWriter;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.FailureText;
import io.regionfs.cli.persist.GenerationsCommand;
import io.regionfs.cli.persist.LoadCommand;
import io.regionfs.cli.persist.PersistCommand;
import io.regionfs.cli.persist.SaveCommand;
import io.regionfs.cli.placement.BalanceCommand;
import io.regionfs.cli.placement.DrainCommand;
import io.regionfs.cli.placement.MoveCommand;
import io.regionfs.cli.process.BackgroundProcess;
import io.regionfs.cli.process.HeapGrowth;
import io.regionfs.cli.process.LaunchMechanism;
import io.regionfs.cli.process.LogLayout;
import io.regionfs.cli.status.HostCommand;
import io.regionfs.cli.status.StatusCommand;
import io.regionfs.cli.status.TopCommand;
import io.regionfs.cli.sync.BarrierCommand;
import io.regionfs.cli.sync.CounterCommand;
import io.regionfs.cli.sync.WaitCommand;
import io.regionfs.cli.up.AgentCommand;
import io.regionfs.cli.up.DownCommand;
import io.regionfs.cli.up.RunCommand;
import io.regionfs.cli.up.UpCommand;
import io.regionfs.daemon.LaunchSpec;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.HelpCommand;
import picocli.CommandLine.IVersionProvider;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.UsageMessageSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.UnmatchedArgumentException;

/** The program with its commands. It turns failures into messages and exit codes. */
@Command(
    name = "regionfs",
    versionProvider = Main.Version.class,
    sortOptions = false,
    synopsisSubcommandLabel = "COMMAND",
    description = "A shared filesystem in the memory of your hosts, over RDMA or TCP.%n",
    commandListHeading = "",
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:success",
      "1:failure; the last line on stderr has the cause and the fix",
      "2:invalid command line",
      "3:barrier, counter or wait has timed out, or the barrier is broken"
    },
    footer = {
      "%nExamples:",
      "  regionfs mount /mnt/regions --listen 10.0.0.1  the first host",
      "  regionfs mount /mnt/regions --meta 10.0.0.1    another host",
      "  regionfs status /mnt/regions",
      "  regionfs umount /mnt/regions"
    })
public final class Main implements Runnable {

  /** Every command is in one group. The help shows them in this order. */
  private static final List<CommandGroup> GROUPS =
      List.of(
          CommandGroup.of(
              "Start and stop",
              UpCommand.class,
              DownCommand.class,
              RunCommand.class,
              MountCommand.class,
              UmountCommand.class,
              RestartCommand.class,
              MetaCommand.class,
              SecretCommand.class,
              CsiCommand.class,
              MountHelperCommand.class,
              AgentCommand.class),
          CommandGroup.of(
              "Watch the cluster", StatusCommand.class, TopCommand.class, HostCommand.class),
          CommandGroup.of(
              "Work with files",
              RegionCommand.class,
              DuCommand.class,
              QuotaCommand.class,
              RefreshCommand.class,
              SaveCommand.class,
              PersistCommand.class,
              GenerationsCommand.class,
              LoadCommand.class),
          CommandGroup.of(
              "Coordinate tasks", BarrierCommand.class, CounterCommand.class, WaitCommand.class),
          CommandGroup.of(
              "Cache datasets",
              CacheCommand.class,
              SealCommand.class,
              PrefetchCommand.class,
              LocalCommand.class,
              EvictCommand.class),
          CommandGroup.of(
              "Move files between hosts",
              MoveCommand.class,
              DrainCommand.class,
              BalanceCommand.class),
          CommandGroup.of(
              "Diagnose and benchmark",
              DoctorCommand.class,
              FindCommand.class,
              CheckCommand.class,
              BenchCommand.class,
              FabricCommand.class),
          CommandGroup.of(
              "Get help", HelpCommand.class, CompletionCommand.class, ManPagesCommand.class));

  private static final List<Class<?>> COMMANDS =
      GROUPS.stream().flatMap(group -> group.commands().stream()).toList();

  /** They describe the other commands. */
  private static final Set<Class<?>> DESCRIBING =
      Set.of(CompletionCommand.class, ManPagesCommand.class, HelpCommand.class);

  @Spec private @Nullable CommandSpec spec;

  @Mixin private final HelpOption help = new HelpOption();

  @Option(
      names = {"-V", "--version"},
      versionHelp = true,
      description = "Show the version.")
  private boolean version;

  @Override
  public void run() {
    if (spec != null && !help.wanted() && !version) {
      throw new ParameterException(spec.commandLine(), "a command is missing");
    }
  }

  public static void main(String[] arguments) {
    LaunchMechanism.avoidHelper();
    HeapGrowth.limitInThisProcess();
    CommandLine program = commandLine(arguments);
    program.setErr(new EscapingWriter(program.getErr()));
    // Scripts that read a pipe get names as they are, as from ls(1).
    if (Processes.isOutputTerminal()) {
      program.setOut(new EscapingWriter(program.getOut()));
    }
    System.exit(execute(program, arguments));
  }

  public static int execute(CommandLine program, String... arguments) {
    List<String> words = List.of(arguments);
    if (!words.contains(BackgroundProcess.OPTION)
        && !words.contains(LaunchSpec.WAITER)) { // the launching process has read them
      try {
        Arguments expanded = new Arguments(program, words);
        words = expanded.words();
        program.setParameterExceptionHandler((e, all) -> wrongUsage(expanded.placeOf(e), e));
      } catch (IllegalArgumentException e) {
        CommandLine command = program.getSubcommands().getOrDefault(arguments[0], program);
        return wrongUsage("", new ParameterException(command, String.valueOf(e.getMessage())));
      }
    }
    return program.execute(words.toArray(String[]::new));
  }

  /**
   * The program for these arguments. If they name a command, it has only that one: to prepare all
   * others would take longer than most commands do.
   */
  public static CommandLine commandLine(String[] arguments) {
    if (arguments.length > 0) {
      for (Class<?> command : COMMANDS) {
        if (command.getAnnotation(Command.class).name().equals(arguments[0])
            && !DESCRIBING.contains(command)) {
          return commandLine(List.of(command));
        }
      }
    }
    return commandLine();
  }

  /** The program with all its commands. */
  static CommandLine commandLine() {
    return commandLine(COMMANDS);
  }

  static CommandLine commandLine(List<Class<?>> commands) {
    CommandLine program = new CommandLine(new Main());
    commands.forEach(program::addSubcommand);
    addHelp(program);
    program
        .getHelpSectionMap()
        .put(
            UsageMessageSpec.SECTION_KEY_COMMAND_LIST,
            help ->
                GROUPS.stream().map(group -> group.describe(help)).collect(Collectors.joining()));
    return ValueSyntax.applyTo(program)
        .setUsageHelpAutoWidth(true)
        .setExecutionStrategy(new Forwarding())
        .setParameterExceptionHandler((e, arguments) -> wrongUsage("", e))
        .setExecutionExceptionHandler((e, command, result) -> failed(e, command));
  }

  private static void addHelp(CommandLine parent) {
    for (CommandLine command : parent.getSubcommands().values()) {
      if (!(command.getCommand() instanceof HelpCommand)) {
        command.addMixin("help", new HelpOption());
        addHelp(command);
      }
    }
  }

  private static int wrongUsage(String place, ParameterException e) {
    CommandLine command = e.getCommandLine();
    String name = command.getCommandSpec().qualifiedName();
    PrintWriter err = command.getErr();
    err.println(name + ": " + place + oneLine(wrong(e)) + " (see '" + name + " --help')");
    return ExitCodes.WRONG_USAGE;
  }

  private static @Nullable String wrong(ParameterException e) {
    CommandSpec command = e.getCommandLine().getCommandSpec();
    if (e instanceof UnmatchedArgumentException unmatched) {
      String word = unmatched.getUnmatched().get(0);
      if (unmatched.isUnknownOption()) {
        return "unknown option " + ShellQuoting.quote(word) + Hints.forOption(word, command);
      }
      return command.subcommands().isEmpty()
          ? "one argument too many: " + ShellQuoting.quote(word)
          : unknownCommand(word, command);
    }
    boolean isOfHelp = String.valueOf(e.getMessage()).startsWith("Unknown subcommand");
    return isOfHelp ? unknownCommand(e.getValue(), command) : e.getMessage();
  }

  private static String unknownCommand(String word, CommandSpec parent) {
    return "unknown command " + ShellQuoting.quote(word) + Hints.forCommand(word, parent);
  }

  private static int failed(Exception e, CommandLine command) {
    String name = command.getCommandSpec().qualifiedName();
    PrintWriter err = command.getErr();
    boolean expected =
        e instanceof CommandException || e instanceof FsException || e instanceof IOException;
    err.println(
        name
            + ": "
            + (expected
                ? oneLine(FailureText.reason(e))
                : "internal error: " + oneLine(e.toString()) + "; REGIONFS_DEBUG=1 shows more"));
    String debug = System.getenv("REGIONFS_DEBUG");
    if (debug != null && UserInput.truth(debug).orElse(true)) {
      StringWriter trace = new StringWriter();
      e.printStackTrace(new PrintWriter(trace));
      err.print(LogLayout.indented(trace.toString()));
      err.flush();
    }
    return ExitCodes.FAILED;
  }

  private static String oneLine(@Nullable String message) {
    return message == null ? "failed" : message.strip().replaceAll("\\s*\\R\\s*", " ");
  }

  /** Reads the version from the manifest of the jar. */
  static final class Version implements IVersionProvider {
    @Override
    public String[] getVersion() {
      String version = Release.version();
      return new String[] {"regionfs " + (version.isEmpty() ? "(not built)" : version)};
    }
  }
}
