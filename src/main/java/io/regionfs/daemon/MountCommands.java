package io.regionfs.daemon;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawNames;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.ControlServer.Handler;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.daemon.admin.NodeIdentity;
import io.regionfs.daemon.admin.PersistStatus;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.metadata.QuotaReport;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The rule for commands that come through the mount: none does more than its sender's view allows.
 *
 * <ul>
 *   <li>A view of the whole filesystem has the owner's commands that only {@link #LOOK}. If it is
 *       writable, it also has those that {@link #CHANGE}.
 *   <li>Any view has the commands that check their subject and filter their reply: those of {@link
 *       UserView} and {@link UserCaches}, and {@link #checked}.
 *   <li>All else is refused, also a new command that nobody has added here.
 * </ul>
 *
 * @param owner the handlers of the owner's socket
 * @param socket the path of that socket
 */
record MountCommands(List<Handler<?, ?>> owner, Path socket, UserView users, CacheControl caches) {
  private static final Set<ControlCommand<?, ?>> LOOK =
      Set.of(
          ControlCommand.STATUS,
          ControlCommand.PLATFORM,
          ControlCommand.ACTIVITY,
          ControlCommand.HISTORY,
          ControlCommand.RUNNING,
          ControlCommand.HOSTS,
          ControlCommand.REGION,
          ControlCommand.CHECK_COPIES,
          ControlCommand.TREE,
          ControlCommand.ABSENT_HOLDER,
          ControlCommand.MISSING,
          ControlCommand.QUOTA_LIST,
          ControlCommand.CACHE_LIST,
          ControlCommand.PREFETCH); // as reading the files does

  /** With the two whose replies lead to the metadata service and to the other hosts. */
  private static final Set<ControlCommand<?, ?>> CHANGE =
      Set.of(
          ControlCommand.IDENTIFY,
          ControlCommand.REPLICAS,
          ControlCommand.LEARN_REPLICAS,
          ControlCommand.HOST_FORGET,
          ControlCommand.FREEZE,
          ControlCommand.PERSISTING,
          ControlCommand.MOVE,
          ControlCommand.DRAIN,
          ControlCommand.EVICT,
          ControlCommand.QUOTA_SET,
          ControlCommand.QUOTA_COMMIT,
          ControlCommand.QUOTA_CHECK,
          ControlCommand.CACHE_OPTIONS,
          ControlCommand.CACHE_LOGIN,
          ControlCommand.CACHE_REFRESH,
          ControlCommand.CACHE_REMOVE);

  /** For one request. The first handler of a command counts. Does not wait. */
  List<Handler<?, ?>> handlers(UserPaths paths) {
    CallerView view = paths.view();
    return Stream.of(
            view.seesAll() ? ofOwner(LOOK) : List.<Handler<?, ?>>of(),
            view.mayChangeAll() ? ofOwner(CHANGE) : List.<Handler<?, ?>>of(),
            checked(paths),
            users.handlers(paths),
            new UserCaches(caches, paths).handlers(),
            owner.stream().<Handler<?, ?>>map(one -> refused(one.command(), view)).toList())
        .flatMap(List::stream)
        .toList();
  }

  private List<Handler<?, ?>> ofOwner(Set<ControlCommand<?, ?>> commands) {
    return owner.stream().filter(one -> commands.contains(one.command())).toList();
  }

  private List<Handler<?, ?>> checked(UserPaths paths) {
    CallerView view = paths.view();
    return List.of(
        around(ControlCommand.IDENTIFY, (none, own) -> withoutPlan(own.apply(none))),
        around(ControlCommand.STATUS, (none, own) -> new VisibleReports(paths).of(own.apply(none))),
        around(ControlCommand.MISSING, (files, own) -> own.apply(checked(files, paths))),
        around(ControlCommand.CHECK_COPIES, (file, own) -> own.apply(checked(file, paths))),
        around(ControlCommand.PERSISTING, (report, own) -> own.apply(checked(report, view))),
        around(ControlCommand.QUOTA_SET, (limits, own) -> own.apply(checked(limits, view))),
        around(ControlCommand.CACHE_ADD, (add, own) -> own.apply(checked(add, view))),
        new Handler<>(ControlCommand.EVICT, new UserPrefetches(users.cached(), paths)::evict));
  }

  /** A handler that gets the request and the owner's handler. */
  private <Q, R> Handler<Q, R> around(
      ControlCommand<Q, R> command, BiFunction<Q, Function<Q, R>, R> answer) {
    @SuppressWarnings("unchecked") // a handler has the types of its command
    Handler<Q, R> own = (Handler<Q, R>) ofOwner(Set.of(command)).get(0);
    return new Handler<>(command, request -> answer.apply(request, own.function()));
  }

  private static NodeIdentity withoutPlan(NodeIdentity node) {
    return new NodeIdentity(
        node.pid(),
        node.start(),
        node.mountPoint(),
        node.stateDirectory(),
        node.memoryDirectory(),
        node.ownsCluster(),
        node.lentBytes(),
        "");
  }

  /** A file that has been removed or replaced since the sender's walk is left out. */
  private static FileMessages.FindMissing checked(FileMessages.FindMissing files, UserPaths paths) {
    List<String> named = files.paths();
    if (named.size() != files.inodes().size() || !named.stream().allMatch(paths.view()::sees)) {
      throw paths.view().refusal("does not see these files");
    }
    return new FileMessages.FindMissing(
        files.home(),
        IntStream.range(0, named.size())
            .filter(i -> paths.mayStat(named.get(i), files.inodes().get(i)))
            .mapToObj(files.inodes()::get)
            .toList());
  }

  private static FileMessages.Compare checked(FileMessages.Compare file, UserPaths paths) {
    if (file.path() == null || !paths.mayStat(file.path(), file.inode())) {
      throw paths.view().refusal("does not see that file, or no longer");
    }
    return file;
  }

  /** A report replaces that of another command, whose failure it could hide. */
  private static PersistStatus.Report checked(PersistStatus.Report report, CallerView view) {
    view.checkChange(RawNames.of(report.persisted().directory()));
    return report;
  }

  private static CacheMessages.Add checked(CacheMessages.Add request, CallerView view) {
    UserCaches.checkView(request, view);
    return request;
  }

  /** The quota of the view's top directory is a limit that the container has been given. */
  private QuotaMessages.SetLimits checked(QuotaMessages.SetLimits limits, CallerView view) {
    Long directory = limits.inode();
    if (directory == null) {
      throw view.refusal("may not change the whole filesystem, for which a user's quota counts");
    }
    view.checkChange(directory);
    if (view.beginsAt(new InodeId(directory))) {
      for (QuotaReport.Use quota : users.quotas().metadata().quotas().quotas()) {
        if (quota.directory() == directory
            && (raises(limits.maxBytes(), quota.maxBytes())
                || raises(limits.maxFiles(), quota.maxFiles()))) {
          throw view.refusal("may only lower the quota of the directory that it has been given");
        }
      }
    }
    return limits;
  }

  /** 0 is no limit. */
  private static boolean raises(@Nullable Long wanted, long limit) {
    return wanted != null && limit != 0 && (wanted <= 0 || wanted > limit);
  }

  private <Q, R> Handler<Q, R> refused(ControlCommand<Q, R> command, CallerView view) {
    return new Handler<>(
        command,
        request -> {
          if (LOOK.contains(command) || CHANGE.contains(command)) {
            throw view.refusal(
                view.seesAll()
                    ? "sees the filesystem, or a part of it, read-only"
                    : "sees only a part of the filesystem");
          }
          // Such as a restart: it names a program, which a container must not choose for its host.
          throw new CommandException(
              "this command needs the daemon's socket %s: run it outside of any container, or mount again if that file is gone"
                  .formatted(socket));
        });
  }
}
