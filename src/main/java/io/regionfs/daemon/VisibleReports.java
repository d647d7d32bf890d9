package io.regionfs.daemon;

import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawNames;
import io.regionfs.daemon.admin.ActivityReply;
import io.regionfs.daemon.admin.CacheUse;
import io.regionfs.daemon.admin.Locks;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.daemon.admin.NodeStatus.Trouble;
import io.regionfs.daemon.admin.Remedy;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes out of the reports on the cluster each path that their reader may not see. The figures
 * stay. What is persisted goes altogether, because it names targets.
 */
record VisibleReports(UserPaths paths) {
  private static final Logger LOG = LoggerFactory.getLogger(VisibleReports.class);
  private static final String UNNAMED = "has a problem with files that you may not see";

  /** All hosts with their figures, but without their largest files. */
  ActivityReply of(ActivityReply all) {
    return new ActivityReply(
        all.time(),
        all.hosts().stream().map(ActivityReply.Host::withoutFiles).toList(),
        files(all.files(), all.metadata()),
        caches(all.caches(), all.metadata()),
        List.of(),
        all.metadata(),
        all.hurtFiles(),
        troubles(all.trouble()),
        locks(all.locks(), all.metadata()));
  }

  private Locks locks(Locks all, NodeStatus.Service service) {
    return new Locks(visible(all.uses(), service, this::mayKnow), all.omitted(), all.silent());
  }

  /** As with F_GETLK, only a user who can open the file learns of its locks. */
  private boolean mayKnow(Locks.Use use) {
    if (use.path() == null) {
      return false;
    }
    String path = RawNames.of(use.path());
    return paths.maySee(path, use.inode()) && paths.mayRead(path, use.inode());
  }

  NodeStatus of(NodeStatus all) {
    int prefix = all.node().mountPoint().length();
    return new NodeStatus(
        node(all.node()),
        all.fabric(),
        all.capacity(),
        all.regions(),
        all.copies(),
        all.homeCalls(),
        all.pageCache(),
        all.restarts(),
        caches(all.caches(), all.metadata()),
        List.of(),
        files(all.hotFiles(), all.metadata()),
        all.nodes(),
        all.metadata(),
        all.hurtFiles(),
        troubles(all.trouble()),
        // A blocked path cannot be looked up, so only the view decides.
        visible(
            all.blocked(),
            all.metadata(),
            one -> paths.view().sees(RawNames.of(one.path().substring(prefix)))),
        0);
  }

  private static NodeStatus.Node node(NodeStatus.Node node) {
    return new NodeStatus.Node(
        node.id(),
        node.name(),
        node.pid(),
        node.mountPoint(),
        node.stateDirectory(),
        node.memoryDirectory(),
        node.rpcAddress(),
        node.dataAddress(),
        node.secret(),
        node.openToAll(),
        node.fuseThreads(),
        node.transport(),
        node.filesAtHome(),
        node.compiler(),
        node.missingFeatures(),
        mayNamePath(Objects.toString(node.trouble(), "")) ? UNNAMED : node.trouble());
  }

  /** A trouble stays one, so that no report says that all is well. */
  static List<Trouble> troubles(List<Trouble> all) {
    Remedy remedy = Remedy.of("the mount's user sees it outside of any container");
    return all.stream()
        .map(one -> mayNamePath(one.text()) ? Trouble.of(one.host(), UNNAMED, remedy) : one)
        .toList();
  }

  /** Troubles are free text from all hosts. Files, origins and targets are named with a slash. */
  private static boolean mayNamePath(String text) {
    return text.contains("/");
  }

  private List<ActivityReply.FileUse> files(
      List<ActivityReply.FileUse> all, NodeStatus.Service service) {
    return visible(
        all,
        service,
        file -> file.path() != null && paths.maySee(RawNames.of(file.path()), file.inode()));
  }

  private List<CacheUse> caches(List<CacheUse> all, NodeStatus.Service service) {
    return visible(
        all,
        service,
        cache -> cache.directory() == null || paths.maySee(RawNames.of(cache.directory())));
  }

  private static <T> List<T> visible(List<T> all, NodeStatus.Service service, Predicate<T> shown) {
    try {
      return service.reachable() ? all.stream().filter(shown).toList() : List.of();
    } catch (FsException e) {
      LOG.debug("The permissions of a report's paths are not known", e);
      return List.of(); // the rest of the reply says what is wrong
    }
  }
}
