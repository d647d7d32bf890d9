package io.regionfs.cli;

import io.regionfs.cli.help.ManPage;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.daemon.options.GenericMountOptions;
import java.io.PrintWriter;
import java.io.Writer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * What mount(8) calls for {@code mount -t regionfs} and lines of /etc/fstab. The launcher runs it
 * if it is called as mount.regionfs. Source: mount(8), "External helpers".
 */
@Command(
    name = ManPage.MOUNT_HELPER,
    hidden = true,
    sortOptions = false,
    customSynopsis = {"mount -t regionfs [-o OPTIONS] SOURCE DIR", "mount DIR"},
    description = {
      "Mount RegionFS with mount(8) or from /etc/fstab.",
      "%nSOURCE is the cluster to join, as for 'regionfs mount --meta': one or more"
          + " addresses, separated by commas. With 'none' as SOURCE, this host starts a new"
          + " cluster.",
      "%nOPTIONS are those of 'regionfs mount -o', and all long options of that command:"
          + " write memory=8G for --memory 8G. Put values that have commas in double quotes."
          + " Options that only mount(8) and systemd use have their usual meaning: user, noauto,"
          + " nofail, _netdev, x-systemd.automount.%n"
    },
    footer = {
      "%nExamples:",
      "  mount -t regionfs alpha:7470,beta:7470 /mnt/regions -o memory=8G",
      "  Lines of /etc/fstab:",
      "  alpha,beta  /mnt/regions  regionfs  _netdev,nofail,memory=8G           0 0",
      "  alpha,beta  /mnt/regions  regionfs  _netdev,noauto,x-systemd.automount 0 0",
      "  none        /mnt/regions  regionfs  defaults                           0 0"
    })
final class MountHelperCommand implements Callable<Integer> {

  /** Sources that name no cluster. */
  private static final Set<String> ALONE = Set.of("none", "regionfs", "tmpfs", "");

  @Spec private @Nullable CommandSpec spec;

  @Parameters(index = "0", paramLabel = "SOURCE", description = "The cluster to join, or none.")
  private String source = "";

  @Parameters(index = "1", paramLabel = "DIR", description = "Where to mount it.")
  private String directory = "";

  @Option(names = "-o", paramLabel = "OPTIONS", description = "Mount options, as described above.")
  private List<String> options = new ArrayList<>();

  @Option(names = "-f", description = "Do not mount: only check the command line.")
  private boolean fake;

  @Option(names = "-v", description = "Print what is mounted.")
  private boolean verbose;

  @SuppressWarnings("unused") // mount(8) may give them: tolerate unknown options, write no mtab
  @Option(
      names = {"-s", "-n"},
      hidden = true)
  private boolean withoutEffect;

  @SuppressWarnings("unused") // mount(8) gives it with the type fuse.regionfs
  @Option(names = "-t", hidden = true)
  private @Nullable String type;

  @Override
  public Integer call() {
    boolean remount = GenericMountOptions.split(options).contains("remount");
    List<String> arguments = new ArrayList<>(List.of(remount ? "restart" : "mount"));
    if (!remount && !ALONE.contains(source)) {
      arguments.add("--meta=" + source);
    }
    // 'mount -a' and umount recognise the mount by the source in the mount table.
    arguments.add("-o=fsname=\"" + source + '"');
    options.forEach(list -> arguments.add("-o=" + list));
    arguments.addAll(List.of("--", directory));
    CommandLine program = Main.commandLine();
    if (spec != null) {
      program.setOut(spec.commandLine().getOut()).setErr(spec.commandLine().getErr());
    }
    if (remount && !verbose) {
      program.setOut(new PrintWriter(Writer.nullWriter()));
    }
    if (fake) {
      program.parseArgs(arguments.toArray(String[]::new));
      return ExitCodes.DONE;
    }
    int code = program.execute(arguments.toArray(String[]::new));
    if (verbose && code == ExitCodes.DONE) {
      PrintWriter out = program.getOut();
      out.println(source + " mounted on " + directory);
      out.flush();
    }
    return code;
  }
}
