package io.regionfs.daemon;

import io.regionfs.admin.ActivityReply;
import io.regionfs.admin.CacheUse;
import io.regionfs.admin.CommandException;
import io.regionfs.admin.ControlCommand;
import io.regionfs.admin.ControlServer;
import io.regionfs.admin.FileMessages;
import io.regionfs.admin.HostMessages;
import io.regionfs.admin.Platform;
import io.regionfs.admin.QuotaMessages;
import io.regionfs.model.Credentials;
import io.regionfs.model.FsException;
import io.regionfs.monitor.ActivityReport;
import io.regionfs.monitor.Troubles;
import io.regionfs.posix.NativeText;
import java.util.List;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers the commands of ordinary users on root's mount. None of them changes a file. A reply
 * names or describes only files that the user could find through the mount.
 */
record UserView(
    String self,
    TreeControl tree,
    ReplicaControl cached,
    RegionReporter regions,
    QuotaControl quotas,
    ActivityReport activity,
    StatusReport status) {
  private static final Logger LOG = LoggerFactory.getLogger(UserView.class);

  /** For one connection, which has one request. */
  List<ControlServer.Handler<?, ?>> handlers(Credentials user) {
    UserPaths paths = new UserPaths(tree.metadata(), user);
    return List.of(
        new ControlServer.Handler<>(
            ControlCommand.HOSTS, unused -> new HostMessages.Hosts(tree.hosts().hosts(), self)),
        new ControlServer.Handler<>(ControlCommand.PLATFORM, unused -> Platform.of(status.now())),
        new ControlServer.Handler<>(
            ControlCommand.PREFETCH, new UserPrefetches(cached, paths)::prefetch),
        new ControlServer.Handler<>(ControlCommand.REGION, request -> describe(request, paths)),
        new ControlServer.Handler<>(ControlCommand.TREE, request -> list(request, paths)),
        new ControlServer.Handler<>(
            ControlCommand.ABSENT_HOLDER, request -> tree.absentHolder(request, user)),
        new ControlServer.Handler<>(ControlCommand.QUOTA_LIST, unused -> quotasOf(user, paths)),
        new ControlServer.Handler<>(
            ControlCommand.ACTIVITY, request -> visible(activity.now(request), paths)));
  }

  private FileMessages.Description describe(FileMessages.Describe request, UserPaths paths) {
    if (!paths.mayStat(Objects.toString(request.path(), ""), request.inode())) {
      throw new CommandException("permission denied");
    }
    return regions.report(request);
  }

  private FileMessages.Listing list(FileMessages.ListDirectories request, UserPaths paths) {
    return tree.list(
        request,
        index ->
            index < request.paths().size()
                && paths.mayList(request.paths().get(index), request.directories().get(index)));
  }

  /** The user's own quota, and those of directories that the user can see. */
  private QuotaMessages.Quotas quotasOf(Credentials user, UserPaths paths) {
    Long uid = Integer.toUnsignedLong(user.uid());
    int prefix = quotas.mountPoint().length();
    return new QuotaMessages.Quotas(
        quotas.list().quotas().stream()
            .filter(
                quota ->
                    quota.directory() == null
                        ? uid.equals(quota.user())
                        : paths.maySee(NativeText.of(quota.directory().substring(prefix))))
            .toList());
  }

  /** All hosts with their figures, but without their largest files. */
  private static ActivityReply visible(ActivityReply all, UserPaths paths) {
    return new ActivityReply(
        all.time(),
        all.hosts().stream().map(ActivityReply.Host::withoutFiles).toList(),
        all.metadata().reachable() ? visible(all.files(), paths) : List.of(),
        visibleCaches(all, paths),
        List.of(), // they name targets
        all.metadata(),
        all.hurtFiles(),
        all.trouble().stream().filter(one -> !Troubles.namesPath(one)).toList());
  }

  private static List<ActivityReply.FileUse> visible(
      List<ActivityReply.FileUse> files, UserPaths paths) {
    try {
      return files.stream()
          .filter(
              file -> file.path() != null && paths.maySee(NativeText.of(file.path()), file.inode()))
          .toList();
    } catch (FsException e) {
      LOG.debug("The permissions of the busiest files are not known", e);
      return List.of(); // the rest of the reply says what is wrong
    }
  }

  private static List<CacheUse> visibleCaches(ActivityReply all, UserPaths paths) {
    try {
      return all.caches().stream()
          .filter(
              cache -> cache.directory() == null || paths.maySee(NativeText.of(cache.directory())))
          .toList();
    } catch (FsException e) {
      LOG.debug("The permissions of the directories of caches are not known", e);
      return List.of();
    }
  }
}
