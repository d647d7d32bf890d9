package io.regionfs.cli;

import io.regionfs.admin.CacheMessages;
import io.regionfs.admin.CommandException;
import io.regionfs.admin.ControlCommand;
import io.regionfs.model.Counts;
import io.regionfs.model.Sizes;
import io.regionfs.posix.Users;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Caches in front of other directories. */
@Command(
    name = "cache",
    sortOptions = false,
    synopsisSubcommandLabel = "COMMAND",
    description = {
      "Show a slow directory on all hosts, cached in their memory.",
      "%nThe directory, its origin, may be on NFS, Lustre, rclone or a disk of one host. A file is"
          + " loaded at its first use or by 'regionfs prefetch', evicted when memory is short, and"
          + " loaded again when it is needed. The origin is never written.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs cache add /nfs/datasets /mnt/regions/datasets",
      "  regionfs cache refresh /mnt/regions/datasets",
      "  regionfs cache list",
      "  regionfs cache remove /mnt/regions/datasets"
    },
    commandListHeading = "%nCommands:%n")
final class CacheCommand implements Runnable {
  @Spec private @Nullable CommandSpec spec;

  @Override
  public void run() {
    throw new ParameterException(
        commandLine(), "a command is missing: add, refresh, list or remove");
  }

  private CommandLine commandLine() {
    return Objects.requireNonNull(spec).commandLine();
  }

  @Command(
      name = "add",
      sortOptions = false,
      description = {
        "Show the tree of a directory, read-only, on all hosts.",
        "%nNo file is loaded yet. The origin is read with your permissions, by every host that has it"
            + " mounted at the same path. Links that lead out of it are left out, as are devices,"
            + " FIFOs and sockets.%n"
      },
      footer = {"%nExample:", "  regionfs cache add /nfs/datasets /mnt/regions/datasets"})
  int add(
      @Option(
              names = "--user",
              paramLabel = "NAME|UID",
              description = "For root: read the origin with the permissions of this user.")
          @Nullable String user,
      @Option(
              names = "--share",
              description =
                  "Admit users by the modes and ACLs within the origin alone, even if a directory"
                      + " above it or its server refuses them.")
          boolean share,
      @Mixin JsonOption json,
      @Parameters(paramLabel = "ORIGIN", description = "A directory outside of RegionFS.")
          Path origin,
      @Parameters(paramLabel = "DIR", description = "A new or empty directory in a mount.")
          Path directory)
      throws IOException {
    Path real = origin.toRealPath();
    if (!Files.isDirectory(real)) {
      throw new CommandException(origin + " is not a directory");
    }
    Long uid = user == null ? null : numberOf(user);
    boolean made = !Files.exists(directory);
    if (made) {
      var unused = MountedPath.ofDirectory(directory.toAbsolutePath().getParent());
      // The mode of the directory limits that of the cache, which the umask is not meant to do.
      Files.setPosixFilePermissions(
          Files.createDirectory(directory), PosixFilePermissions.fromString("rwxr-xr-x"));
    }
    MountedPath top = MountedPath.ofDirectory(directory);
    try {
      CacheMessages.Add add =
          new CacheMessages.Add(top.inode(), real.toString(), uid, share ? true : null);
      var unused = top.node().control().ask(ControlCommand.CACHE_ADD, add);
    } catch (CommandException e) {
      if (made) {
        Files.delete(directory);
      }
      throw new CommandException(directory + " was not added: " + e.getMessage(), e);
    }
    return new CacheRefresh(commandLine(), top).run(json, false);
  }

  private static long numberOf(String user) {
    Integer known = Users.numberOf(user);
    try {
      return Integer.toUnsignedLong(known != null ? known : Integer.parseUnsignedInt(user));
    } catch (NumberFormatException e) {
      throw new CommandException("this host has no user " + user, e);
    }
  }

  @Command(
      name = "refresh",
      sortOptions = false,
      description = {
        "Take over what has changed at the origin.",
        "%nFiles that have not changed stay in memory. A program that has a changed file open"
            + " reads the old version while that is in memory, and gets ESTALE afterwards.%n"
      },
      footer = {"%nExample:", "  regionfs cache refresh /mnt/regions/datasets"})
  int refresh(
      @Mixin JsonOption json,
      @Parameters(paramLabel = "DIR", description = "The directory that 'cache add' was given.")
          Path directory) {
    return new CacheRefresh(commandLine(), MountedPath.ofDirectory(directory)).run(json, true);
  }

  @Command(
      name = "list",
      sortOptions = false,
      description = {
        "Show all caches with their hits, misses and bytes.",
        "%nA miss is an open of a file that had to be loaded from the origin. Each host counts"
            + " since it was mounted.%n"
      },
      footer = {"%nExample:", "  regionfs cache list --json /mnt/regions"})
  int list(@Mixin MountQuestion question) {
    var unused =
        question.ask(ControlCommand.CACHE_LIST, new ControlCommand.Empty(), CacheCommand::print);
    return Main.DONE;
  }

  private static void print(CacheMessages.Caches answer, PrintWriter out) {
    if (answer.caches().isEmpty()) {
      out.println("there is no cache: 'regionfs cache add' makes one");
    }
    for (CacheMessages.Cache cache : answer.caches()) {
      long opens = cache.hits() + cache.misses();
      out.println(cache.directory());
      out.println("  origin     " + cache.origin());
      out.println(
          "  files      " + Counts.format(cache.files()) + " with " + Sizes.format(cache.bytes()));
      out.println("  in memory  " + Sizes.format(cache.cachedBytes()));
      out.println("  loaded     " + Sizes.format(cache.loadedBytes()));
      String share = opens == 0 ? "" : " (" + 100 * cache.hits() / opens + " %)";
      out.println("  hits       " + Counts.format(cache.hits()) + share);
      out.println("  misses     " + Counts.format(cache.misses()));
      out.println("  state      " + state(cache));
      if (cache.state().equals("unreachable")) {
        cache
            .hosts()
            .forEach(host -> out.println("    " + host.name() + ": " + host.unreachable()));
      }
    }
  }

  private static String state(CacheMessages.Cache cache) {
    String refreshed = cache.refreshed();
    return switch (cache.state()) {
      case "removing" -> "being removed: 'regionfs cache remove' goes on with that";
      case "unreachable" -> "no host can read the origin";
      default ->
          refreshed == null
              ? "files may be missing: run 'regionfs cache refresh'"
              : "refreshed at " + Instant.parse(refreshed).truncatedTo(ChronoUnit.SECONDS);
    };
  }

  @Command(
      name = "remove",
      sortOptions = false,
      description = {
        "Remove a cache with its directory, and free its memory.",
        "%nThe origin stays as it is, and need not be reachable.%n"
      },
      footer = {"%nExample:", "  regionfs cache remove /mnt/regions/datasets"})
  int remove(
      @Mixin JsonOption json,
      @Parameters(paramLabel = "DIR", description = "The directory that 'cache add' was given.")
          Path directory)
      throws IOException {
    MountedPath top = MountedPath.ofDirectory(directory);
    CacheMessages.Remove remove = new CacheMessages.Remove(top.inode());
    PrintWriter err = commandLine().getErr();
    for (int round = 0;
        !top.node().control().ask(ControlCommand.CACHE_REMOVE, remove).finished();
        round++) {
      if (round % 5 == 0) {
        err.println("still removing the files of " + directory);
        err.flush();
      }
    }
    Files.delete(top.path());
    json.print(
        Map.of("removed", top.path().toString()), out -> out.println(top.path() + " is removed"));
    return Main.DONE;
  }
}
