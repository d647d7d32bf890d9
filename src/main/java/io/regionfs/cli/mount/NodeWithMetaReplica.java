package io.regionfs.cli.mount;

import io.regionfs.base.posix.SearchPaths;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.cli.meta.MetaCommand;
import io.regionfs.cli.process.BackgroundProcess;
import io.regionfs.cli.process.DaemonRunner;
import io.regionfs.cli.process.ThisProgram;
import io.regionfs.daemon.MetaDaemon;
import io.regionfs.daemon.ServingProcess;
import io.regionfs.daemon.meta.MetaOptions;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.MetaReplicaIdentity;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Stack;
import picocli.CommandLine.IParameterConsumer;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;

/**
 * A node whose process also runs a metadata replica, to save the start of a JVM (decision 72).
 *
 * <p>A shell, the <i>standby</i>, stands for the replica: the replica's lock file names it, and the
 * replica ends when the standby is killed. The standby reads a pipe from this process. However this
 * process ends, the standby then becomes an ordinary {@code meta} with the same state and address.
 * So the replica outlives its node, and the node's successors know nothing of it.
 */
final class NodeWithMetaReplica implements ServingProcess {
  /** Without its log, which a cleaner may have taken, the replica would found a new cluster. */
  private static final String STANDBY =
      "read -r _; [ -d \"$1\" ] && shift && exec \"$@\" </dev/null";

  private final ServingProcess node;
  private final MetaDaemon replica;

  /** Takes a word of the replica's command line, even if it is also an option of the node. */
  static final class Word implements IParameterConsumer {
    @Override
    @SuppressWarnings("JdkObsolete") // picocli's signature
    public void consumeParameters(Stack<String> arguments, ArgSpec option, CommandSpec command) {
      option.<List<String>>getValue().add(arguments.pop());
    }
  }

  private NodeWithMetaReplica(ServingProcess node, MetaDaemon replica) {
    this.node = node;
    this.replica = replica;
  }

  /**
   * @param arguments the replica's command line, which begins with {@code meta}
   */
  static ServingProcess start(List<String> arguments, Path mountPoint, DaemonRunner.Start node)
      throws IOException, InterruptedException {
    MetaOptions options = MetaCommand.parse(arguments);
    Path state = DefaultDirectories.makePrivate(options.stateDirectory());
    List<String> program =
        new ArrayList<>(List.of("setsid", "/bin/sh", "-c", STANDBY, "regionfs-standby"));
    program.add(state.resolve(MetaReplicaIdentity.LOG).toString());
    program.addAll(ThisProgram.words());
    ProcessBuilder builder = BackgroundProcess.builder(program, arguments, state);
    SearchPaths.keepOutOf(mountPoint, builder.environment());
    MetaDaemon replica =
        startReplica(options, builder.redirectOutput(ProcessBuilder.Redirect.DISCARD).start());
    try {
      return new NodeWithMetaReplica(node.start(), replica);
    } catch (IOException | InterruptedException | RuntimeException e) {
      replica.close();
      throw e;
    }
  }

  private static MetaDaemon startReplica(MetaOptions options, Process standby)
      throws IOException, InterruptedException {
    try {
      MetaDaemon replica = MetaDaemon.start(options, standby.pid());
      DaemonThreads.start(() -> closeWith(standby, replica), "standby");
      return replica;
    } catch (IOException | InterruptedException | RuntimeException e) {
      standby.destroyForcibly();
      throw e;
    }
  }

  private static void closeWith(Process standby, MetaDaemon replica) {
    try {
      standby.waitFor();
      replica.close();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public String remark() {
    return node.remark();
  }

  @Override
  public void awaitEnd() throws InterruptedException {
    node.awaitEnd();
  }

  @Override
  public boolean hasLeftWork() {
    return node.hasLeftWork();
  }

  @Override
  public void close() {
    try {
      node.close();
    } finally {
      replica.close();
    }
  }
}
