package io.regionfs.cli.up;

import io.regionfs.cli.mount.MountRemoval;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.persist.Assistance;
import io.regionfs.cli.process.BackgroundProcess;
import io.regionfs.cli.process.ThisProgram;
import io.regionfs.jobs.CommandTree;
import io.regionfs.jobs.agent.Agent;
import io.regionfs.jobs.agent.CopierThreads;
import io.regionfs.jobs.agent.Slurm;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The process that {@code up}, {@code down} and {@code run} start on each host. */
@Command(name = "agent", hidden = true, description = "Used by up, down and run.")
public final class AgentCommand implements Callable<Integer>, Agent.Commands {
  @Parameters(paramLabel = "DIR", arity = "0..1", description = "Its work directory.")
  private @Nullable Path directory;

  @Option(
      names = "--end",
      arity = "0..*",
      paramLabel = "NUMBER",
      description =
          "End the command of a 'run' that was killed: the id and start time of each process.")
  private long @Nullable [] orphan;

  @Override
  public Integer call() throws IOException, InterruptedException {
    if (orphan != null) {
      CommandTree.end(orphan);
    } else if (directory != null) {
      new Agent(directory, this).serve();
    } else {
      return ExitCodes.WRONG_USAGE;
    }
    return ExitCodes.DONE;
  }

  @Override
  public String start(List<String> arguments, Path stateDirectory, boolean inJob) {
    List<String> program = inJob ? Slurm.ignoringSigterm(ThisProgram.words()) : ThisProgram.words();
    ProcessBuilder builder = BackgroundProcess.builder(program, arguments, stateDirectory);
    String forwarded = System.getenv().getOrDefault(Agent.FORWARDED, "");
    builder.environment().keySet().removeAll(List.of(forwarded.split(" ", -1)));
    return BackgroundProcess.start(builder, stateDirectory).remark();
  }

  @Override
  public void assist(CopierThreads.Job job, Runnable onReady, CountDownLatch end)
      throws IOException, InterruptedException {
    new Assistance(onReady, dropped -> {}, end)
        .run(Path.of(job.directory()), job.target(), job.bucketOptions());
  }

  @Override
  public void detach(Path mountPoint) {
    MountRemoval.detach(mountPoint, true);
  }
}
