package io.regionfs.daemon;

import io.regionfs.base.posix.RawNames;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.ControlServer;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.Platform;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.daemon.monitor.ActivityReport;
import java.util.List;
import java.util.Objects;
import java.util.function.BiPredicate;

/**
 * Answers the commands of ordinary users on root's mount, and of containers that see a part of a
 * mount. None of them changes a file. A reply names or describes only files that the user could
 * find through the mount.
 */
record UserView(
    String self,
    TreeControl tree,
    CachedCopyControl cached,
    RegionReporter regions,
    QuotaControl quotas,
    ActivityReport activity,
    StatusReport status) {
  /** For one connection, which has one request. */
  List<ControlServer.Handler<?, ?>> handlers(UserPaths paths) {
    return List.of(
        new ControlServer.Handler<>(
            ControlCommand.HOSTS, _ -> new HostMessages.Hosts(tree.hosts().hosts(), self)),
        new ControlServer.Handler<>(ControlCommand.PLATFORM, _ -> Platform.of(status.now())),
        new ControlServer.Handler<>(
            ControlCommand.PREFETCH, new UserPrefetches(cached, paths)::prefetch),
        new ControlServer.Handler<>(ControlCommand.REGION, request -> describe(request, paths)),
        new ControlServer.Handler<>(ControlCommand.TREE, request -> list(request, paths)),
        new ControlServer.Handler<>(
            ControlCommand.ABSENT_HOLDER, request -> tree.absentHolder(request, paths)),
        new ControlServer.Handler<>(ControlCommand.QUOTA_LIST, _ -> quotasOf(paths)),
        new ControlServer.Handler<>(
            ControlCommand.ACTIVITY,
            request -> new VisibleReports(paths).of(activity.now(request))));
  }

  /** For the mount's owner. */
  FileMessages.Description describe(FileMessages.Describe request) {
    return regions.report(request, activity::locksOf);
  }

  /** As with F_GETLK, only a user who can open the file learns of its locks. */
  private FileMessages.Description describe(FileMessages.Describe request, UserPaths paths) {
    String path = Objects.toString(request.path(), "");
    if (!paths.mayStat(path, request.inode())) {
      throw new CommandException("permission denied");
    }
    return regions.report(request, paths.mayRead(path, request.inode()) ? activity::locksOf : null);
  }

  private FileMessages.Listing list(FileMessages.ListDirectories request, UserPaths paths) {
    FileMessages.Listing all =
        tree.list(
            request,
            index ->
                index < request.paths().size()
                    && paths.mayList(request.paths().get(index), request.directories().get(index)));
    // Another mount may hide an entry.
    BiPredicate<Integer, String> seen =
        (directory, name) ->
            directory < request.paths().size()
                && paths.view().sees(request.paths().get(directory) + "/" + name);
    return new FileMessages.Listing(
        all.entries().stream().filter(one -> seen.test(one.directory(), one.name())).toList(),
        all.done(),
        all.after(),
        all.denied(),
        all.blocked().stream().filter(one -> seen.test(one.directory(), one.name())).toList());
  }

  /** The user's own quota, and those of directories that the user can see. */
  private QuotaMessages.Quotas quotasOf(UserPaths paths) {
    Long uid = Integer.toUnsignedLong(paths.user().uid());
    int prefix = quotas.mountPoint().length();
    return new QuotaMessages.Quotas(
        quotas.list().quotas().stream()
            .filter(quota ->
                quota.directory() == null
                    ? uid.equals(quota.user())
                    : paths.maySee(RawNames.of(quota.directory().substring(prefix))))
            .toList());
  }
}
