package io.regionfs.cli;

import io.regionfs.admin.Json;
import io.regionfs.daemon.ControlClient;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Asks the node of a mount, and prints its answer. Mixed into the commands that do only this. */
final class MountQuestion {
  @Spec(Spec.Target.MIXEE)
  private @Nullable CommandSpec spec;

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean json;

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description = "Where RegionFS is mounted. Default: the only mount.")
  private @Nullable Path directory;

  /**
   * Returns the answer after it has been printed.
   *
   * @param text prints it for people
   */
  Map<String, @Nullable Object> ask(
      Map<String, Object> request,
      Duration deadline,
      BiConsumer<Map<String, @Nullable Object>, PrintWriter> text) {
    Map<String, @Nullable Object> answer =
        ControlClient.ask(StatusCommand.chosen(directory), request, deadline);
    if (spec != null) {
      PrintWriter out = spec.commandLine().getOut();
      if (json) {
        out.println(Json.write(answer));
      } else {
        text.accept(answer, out);
      }
      out.flush();
    }
    return answer;
  }
}
