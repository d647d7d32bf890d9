package io.regionfs.kubernetes;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.daemon.Supervisor.Departure;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells a pod that is being deleted whether RegionFS is being removed, so that no successor comes.
 * Thread-safe.
 *
 * <pre>
 * deleted                              the mount                           the files
 * by {@link Uninstallation}            ends                                are freed
 * the namespace, and so the metadata   ends                                are freed
 * the manifests                        ends unless this host's pods use it stay, like the metadata
 * </pre>
 */
final class Removal {
  private static final Logger LOG = LoggerFactory.getLogger(Removal.class);

  private final Api api;
  private final String daemonSet;
  private final ServiceContact contact;
  private volatile Departure departure = Departure.HAND_OVER;
  private volatile boolean withoutHook;

  Removal(Api api, String daemonSet, ServiceContact contact) {
    this.api = api;
    this.daemonSet = api.apps("daemonsets/" + daemonSet);
    this.contact = contact;
  }

  Departure departure() {
    return departure;
  }

  synchronized void look() throws IOException {
    if (departure == Departure.DISCARD) {
      return;
    }
    if (Uninstallation.concerns(unlessDenied(() -> api.get(daemonSet)))) {
      departure = Departure.DISCARD;
    } else if (unlessDenied(api::namespace).isBeingDeleted()) {
      withoutHook = true;
      departure = Departure.DISCARD;
    } else if (contact.isLost() && !unlessDenied(api::replicas).exists() && !hasVolumesInUse()) {
      withoutHook = true;
      departure = Departure.UNMOUNT;
    }
  }

  private interface Question {
    ApiObject ask() throws IOException;
  }

  /** This pod's rights are deleted together with the objects that it asks for. */
  private static ApiObject unlessDenied(Question question) throws IOException {
    try {
      return question.ask();
    } catch (Api.DeniedException e) {
      return new ApiObject(null);
    }
  }

  private static boolean hasVolumesInUse() throws IOException {
    return MountTable.parse(procFile(1, "mountinfo")).mounts().stream()
        .anyMatch(
            one -> one.isRegionFs() && one.mountPoint().toString().contains("/kubernetes.io~csi/"));
  }

  /** The mount has ended, and this pod is about to. */
  void onEnd(String host) {
    if (withoutHook) {
      endGuard();
      leaveDeletedNamespace(host);
    }
  }

  /**
   * The guard would outlast its deletion for days, and the right to remove its pod may be gone. So
   * its process is ended.
   */
  private static void endGuard() {
    ProcessHandle.allProcesses().filter(Removal::isGuard).forEach(ProcessHandle::destroyForcibly);
  }

  /**
   * Kubernetes does not watch the pods of a deleted namespace. It looks again after half of their
   * grace period, every five minutes, and 5 s after a change of the namespace. A busy kubelet takes
   * longer than that to report a pod's end, so this pod removes the objects itself. Its own comes
   * last, because its token ends with it.
   */
  private void leaveDeletedNamespace(String host) {
    String pod = System.getenv("POD");
    try {
      if (pod != null && unlessDenied(api::namespace).isBeingDeleted()) {
        api.removePod(Api.guardOf(host));
        changeNamespace();
        api.removePod(pod);
      }
    } catch (IOException e) {
      LOG.warn("Kubernetes may notice the end of this pod late: {}", e.toString());
    }
  }

  /**
   * Changes within 5 s share one look, which may be too early for this pod. Kubernetes writes
   * cleared conditions anew, and that causes one more look.
   */
  private void changeNamespace() {
    try {
      api.replace(api.core("status"), api.namespace().with(List.of(), "status", "conditions"));
    } catch (IOException e) { // after a conflict, the other change has the same effect
      LOG.info("The namespace was not changed: {}", e.toString());
    }
  }

  private static boolean isGuard(ProcessHandle process) {
    try {
      return procFile(process.pid(), "comm").equals("sleep\n")
          && ("\0" + procFile(process.pid(), "environ")).contains("\0HOSTNAME=" + Api.GUARD + "-");
    } catch (IOException e) {
      LOG.debug("Process {} has ended", process.pid(), e);
      return false;
    }
  }

  private static String procFile(long pid, String name) throws IOException {
    return Files.readString(Path.of("/proc/" + pid, name), StandardCharsets.ISO_8859_1);
  }
}
