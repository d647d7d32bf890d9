package io.regionfs.cli.cache;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.Users;
import io.regionfs.caching.disk.DiskDirectory;
import io.regionfs.cli.lookup.MountQuestion;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.options.BucketOptions;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.JsonOption;
import io.regionfs.cli.process.BackgroundProcess;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.net.s3.BucketAddress;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Caches in front of other directories and of buckets. */
@Command(
    name = "cache",
    sortOptions = false,
    synopsisSubcommandLabel = "COMMAND",
    description = {
      "Cache a slow directory or an S3 bucket in the memory of all hosts.",
      "%nThe cached directory or bucket is called the origin. It may be on NFS, Lustre, an"
          + " object store or the disk of one host. A file is loaded at its first use or by"
          + " 'regionfs prefetch', evicted when memory is short, and loaded again when it is"
          + " needed. RegionFS never writes to the origin.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs cache add /nfs/datasets /mnt/regions/datasets",
      "  regionfs cache refresh /mnt/regions/datasets",
      "  regionfs cache list",
      "  regionfs cache remove /mnt/regions/datasets"
    },
    commandListHeading = "%nCommands:%n")
public final class CacheCommand implements Runnable {
  @Spec private @Nullable CommandSpec spec;

  @Override
  public void run() {
    throw new ParameterException(
        commandLine(), "a command is missing: add, refresh, list, login, remove or clear-disk");
  }

  private CommandLine commandLine() {
    return Objects.requireNonNull(spec).commandLine();
  }

  @Command(
      name = "add",
      sortOptions = false,
      description = {
        "Create a read-only cache of a directory or bucket, visible on all hosts.",
        "%nThis command loads no file contents. Every host that has the origin mounted at the"
            + " same path reads it, with your permissions. Devices, FIFOs and sockets are left out."
            + " If other users can access the mount, symbolic links that lead out of the origin are"
            + " left out too.",
        "%nA bucket is read with your AWS credentials, which only this host needs. Only you can read"
            + " its cache, unless you give --share.%n"
      },
      footer = {
        "%nExamples:",
        "  regionfs cache add /nfs/datasets /mnt/regions/datasets",
        "  regionfs cache add s3://datasets/imagenet /mnt/regions/imagenet"
      })
  int add(
      @Option(
              names = "--user",
              paramLabel = "NAME|UID",
              description = "For root: read the origin with the permissions of this user.")
          @Nullable String user,
      @Option(
              names = "--share",
              description =
                  "Grant access by the modes and ACLs inside the origin alone, even to users whom a"
                      + " parent directory or the origin's server refuses. For a bucket, grant access to all"
                      + " users.")
          boolean share,
      @Option(
              names = "--keep-links",
              description =
                  "Keep symbolic links that lead out of the origin, such as the python of a venv. A program"
                      + " follows them on its own host, with its own permissions. This is the"
                      + " default in a mount that only you can access.")
          boolean keepLinks,
      @Option(
              names = "--writable",
              description =
                  "Let programs change the cache like a private copy of the origin, for example to"
                      + " add indexes. The origin never changes.")
          boolean writable,
      @Option(
              names = "--immutable",
              description =
                  "Promise that the contents of the origin's files never change. Later caches can then"
                      + " reuse the disk cache, even if the origin cannot distinguish two files with the same"
                      + " size and times.")
          boolean immutable,
      @Mixin ExcludeOption exclude,
      @Mixin BucketOptions bucket,
      @Mixin JsonOption json,
      @Parameters(
              paramLabel = "ORIGIN",
              description = "A directory outside of RegionFS, or s3://BUCKET/PREFIX.")
          String origin,
      @Parameters(paramLabel = "DIR", description = "A new or empty directory in a mount.")
          Path directory)
      throws IOException {
    List<String> excluded = exclude.patterns(subcommand("add"));
    CacheAdd add =
        new CacheAdd(
            Importer.of(commandLine(), json), directory, share, excluded, writable, immutable);
    if (BucketAddress.isOne(origin)) {
      if (keepLinks) {
        throw wrongAdd("a bucket has no links: leave out --keep-links");
      }
      if (user != null) {
        throw wrongAdd(
            "a bucket is read with the keys of whoever adds it: run this as that user, without --user");
      }
      return add.ofBucket(parsed(origin, BucketAddress::parse), bucket);
    }
    if (!bucket.arguments().isEmpty() || origin.matches("\\w+://.*")) {
      throw wrongAdd(
          "write a bucket as s3://BUCKET/PREFIX; a directory takes no options of buckets");
    }
    Path real = parsed(origin, UserInput::path).toRealPath();
    if (!Files.isDirectory(real)) {
      throw new CommandException(origin + " is not a directory");
    }
    return add.ofDirectory(real, user == null ? null : numberOf(user), keepLinks);
  }

  private <T> T parsed(String origin, Function<String, T> parser) {
    try {
      return parser.apply(origin);
    } catch (IllegalArgumentException e) {
      throw wrongAdd(String.valueOf(e.getMessage()));
    }
  }

  private ParameterException wrongAdd(String why) {
    return new ParameterException(subcommand("add"), why);
  }

  private CommandLine subcommand(String name) {
    return Objects.requireNonNull(commandLine().getSubcommands().get(name));
  }

  static long numberOf(String user) {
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
        "Update a cache with the changes at its origin.",
        "%nFiles that have not changed stay in memory. A program that has a changed file open"
            + " reads the old version as long as that version is in memory, and gets ESTALE"
            + " afterwards.%n"
      },
      footer = {"%nExample:", "  regionfs cache refresh /mnt/regions/datasets"})
  int refresh(
      @Mixin ExcludeOption exclude,
      @Mixin JsonOption json,
      @Parameters(
              paramLabel = "DIR",
              description = "The cache's directory, as given to 'cache add'.")
          Path directory) {
    List<String> excluded = exclude.patterns(subcommand("refresh"));
    CacheDirectory cache = CacheDirectory.of(directory);
    cache.addOptions(excluded, false, false);
    return new CacheRefresh(Importer.of(commandLine(), json), cache.top()).run(true);
  }

  @Command(
      name = "list",
      sortOptions = false,
      description = {
        "Show all caches with their hits, misses and bytes.",
        "%nA miss is an open of a file that had to be loaded from the origin. Each host"
            + " counts from the start of its daemon.%n"
      },
      footer = {"%nExample:", "  regionfs cache list --json /mnt/regions"})
  int list(@Mixin MountQuestion question) {
    var _ =
        question.ask(ControlCommand.CACHE_LIST, new ControlCommand.Empty(), CacheCommand::print);
    return ExitCodes.DONE;
  }

  private static void print(CacheMessages.Caches answer, PrintWriter out) {
    if (answer.caches().isEmpty()) {
      out.println("there is no cache: 'regionfs cache add' makes one");
    }
    for (CacheMessages.Cache cache : answer.caches()) {
      long opens = cache.hits() + cache.misses();
      out.println(cache.directory());
      out.println("  origin     " + cache.origin());
      cache.excluded().forEach(glob -> out.println("  excluded   " + glob));
      if (cache.writable()) {
        out.println("  writable   programs may make and change files here");
      }
      out.println(
          "  files      "
              + CountFormat.format(cache.files())
              + " with "
              + SizeFormat.format(cache.bytes()));
      out.println("  in memory  " + SizeFormat.format(cache.cachedBytes()));
      if (cache.diskBytes() + cache.diskReadBytes() > 0) {
        out.println("  on disk    " + SizeFormat.format(cache.diskBytes()));
        out.println("  from disk  " + SizeFormat.format(cache.diskReadBytes()));
      }
      out.println("  loaded     " + SizeFormat.format(cache.loadedBytes()) + " from the origin");
      String share = opens == 0 ? "" : " (" + 100 * cache.hits() / opens + " %)";
      out.println("  hits       " + CountFormat.format(cache.hits()) + share);
      out.println("  misses     " + CountFormat.format(cache.misses()));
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
      name = "login",
      sortOptions = false,
      description = {
        "Give your current AWS credentials to the cache of a bucket.",
        "%n'cache add' does this too, and a process of yours on this host renews them. Log in"
            + " again when keys from environment variables have expired, or after this host was"
            + " unmounted.%n"
      },
      footer = {"%nExample:", "  regionfs cache login /mnt/regions/imagenet"})
  int login(
      @Option(
              names = "--profile",
              paramLabel = "NAME",
              description = "The AWS profile, as for 'cache add'.")
          @Nullable String profile,
      @Option(
              names = CacheLogin.UNSIGNED,
              description = "For a public bucket: pass on only the proxy's password.")
          boolean unsigned,
      @Option(names = BackgroundProcess.OPTION, hidden = true) boolean inBackground,
      @Option(names = CacheLogin.RENEW, hidden = true) @Nullable String renew,
      @Mixin JsonOption json,
      @Parameters(
              paramLabel = "DIR",
              description = "The cache's directory, as given to 'cache add'.")
          Path directory)
      throws IOException, InterruptedException {
    CacheLogin login = new CacheLogin(profile, unsigned);
    if (renew != null) {
      login.renew(directory, renew);
      return ExitCodes.DONE;
    }
    MountedPath top = MountedPath.ofDirectory(directory);
    login.begin(top, login.keys().current());
    json.print(
        Map.of("loggedIn", top.path().toString()),
        out -> out.println(top.path() + " is read with your present keys"));
    return ExitCodes.DONE;
  }

  @Command(
      name = "clear-disk",
      sortOptions = false,
      description = {
        "Remove what your mounts have stored in a disk cache of this host.",
        "%nThis command needs no mount, and running mounts keep working. Other files in the"
            + " directory are kept.%n"
      },
      footer = {"%nExample:", "  regionfs cache clear-disk /local/cache"})
  int clearDisk(
      @Mixin JsonOption json,
      @Parameters(paramLabel = "DIR", description = "The directory that was given to --disk-cache.")
          Path directory) {
    DiskDirectory.Cleared cleared;
    try {
      cleared = DiskDirectory.clear(directory.toAbsolutePath().normalize());
    } catch (IOException e) {
      throw new CommandException("cannot clear " + directory + ": " + e.getMessage(), e);
    }
    json.print(
        cleared,
        out ->
            out.println(
                cleared.pieces() == 0
                    ? "you have no disk cache in " + directory
                    : "removed " + SizeFormat.format(cleared.bytes()) + " from " + directory));
    return ExitCodes.DONE;
  }

  @Command(
      name = "remove",
      sortOptions = false,
      description = {
        "Remove a cache with its directory, and free its memory.",
        "%nThe origin stays as it is, and need not be reachable. Files that programs have"
            + " created in a writable cache are kept, with their directories.%n"
      },
      footer = {"%nExample:", "  regionfs cache remove /mnt/regions/datasets"})
  int remove(
      @Mixin JsonOption json,
      @Parameters(
              paramLabel = "DIR",
              description = "The cache's directory, as given to 'cache add'.")
          Path directory)
      throws IOException {
    CacheDirectory cache = CacheDirectory.of(directory);
    String path = cache.top().path().toString();
    if (cache.remove(commandLine().getErr())) {
      json.print(Map.of("removed", path), out -> out.println(path + " is removed"));
    } else {
      json.print(
          Map.of("removed", path, "keptNewFiles", true),
          out ->
              out.println(
                  path + " is an ordinary directory now, with the files that programs have made"));
    }
    return ExitCodes.DONE;
  }
}
