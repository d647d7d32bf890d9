package io.regionfs.cli.output;

import io.regionfs.daemon.admin.Json;
import java.io.PrintWriter;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code --json}, mixed into commands that report. */
public final class JsonOption {
  @Spec(Spec.Target.MIXEE)
  private @Nullable CommandSpec spec;

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean wanted;

  public boolean wanted() {
    return wanted;
  }

  /**
   * Prints the report on standard output.
   *
   * @param text prints it for people
   */
  public void print(Object report, Consumer<PrintWriter> text) {
    PrintWriter out = Objects.requireNonNull(spec).commandLine().getOut();
    if (wanted) {
      out.println(Json.write(report));
    } else {
      text.accept(out);
    }
    out.flush();
  }
}
