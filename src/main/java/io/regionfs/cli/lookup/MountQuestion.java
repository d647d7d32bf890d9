package io.regionfs.cli.lookup;

import io.regionfs.cli.output.JsonOption;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.Json;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Asks the node of a mount, and prints its answer. Mixed into the commands that do only this. */
public final class MountQuestion {
  @Mixin private final JsonOption json = new JsonOption();

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description = "A mount, or a path in it." + ImpliedMount.DEFAULT)
  private @Nullable Path directory;

  /**
   * Returns the answer after it has been printed.
   *
   * @param text prints it for people
   */
  public <Q, R> R ask(ControlCommand<Q, R> command, Q request, BiConsumer<R, PrintWriter> text) {
    Map<String, @Nullable Object> fields =
        ChosenMount.of(directory).control().askForJson(command, request);
    R answer = Json.convert(fields, command.reply());
    json.print(fields, out -> text.accept(answer, out));
    return answer;
  }
}
