package io.regionfs.kubernetes;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.kubernetes.csi.HostMount;
import java.time.Duration;

/** Finds out whether this host's mount reaches the metadata service. One thread takes the steps. */
final class ServiceContact {
  /** Between two questions. A shorter silence, as in a hand-over or an election, is no trouble. */
  private static final long PERIOD_NANOS = Duration.ofSeconds(10).toNanos();

  private final HostMount mount;
  private volatile long due = System.nanoTime();
  private volatile boolean answered;
  private volatile String failure = "";

  ServiceContact(HostMount mount) {
    this.mount = mount;
  }

  void step() {
    if (System.nanoTime() - due < 0) {
      return;
    }
    try {
      if (mount.hosts().stream().noneMatch(one -> one.alive() && one.name().equals(mount.host()))) {
        throw new CommandException("the service takes this host for down");
      }
      due = System.nanoTime() + PERIOD_NANOS;
      answered = true;
      failure = "";
    } catch (CommandException e) {
      failure = ": " + e.getMessage();
    }
  }

  boolean isLost() {
    return System.nanoTime() - due > PERIOD_NANOS;
  }

  /** Empty: none. */
  String trouble() {
    return answered && !isLost()
        ? ""
        : "the metadata service is not reached through the mount" + failure;
  }
}
