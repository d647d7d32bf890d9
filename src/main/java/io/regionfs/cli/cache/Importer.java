package io.regionfs.cli.cache;

import io.regionfs.cli.output.JsonOption;
import io.regionfs.daemon.admin.CacheMessages;
import java.io.PrintWriter;
import java.util.function.BiConsumer;
import picocli.CommandLine;

/**
 * The command that imports an origin.
 *
 * @param result prints the finished import, or the line that describes it
 * @param ownsCluster whether the cluster, and with it the cache, ends with the command
 */
record Importer(
    PrintWriter err, BiConsumer<CacheMessages.Import, String> result, boolean ownsCluster) {
  /** For the subcommands of {@code cache}. */
  static Importer of(CommandLine program, JsonOption json) {
    return new Importer(
        program.getErr(), (done, line) -> json.print(done, out -> out.println(line)), false);
  }
}
