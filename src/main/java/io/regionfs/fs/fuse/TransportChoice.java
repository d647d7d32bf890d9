package io.regionfs.fs.fuse;

import io.regionfs.base.posix.LibC;
import io.regionfs.fs.fuse.transport.Transport;
import io.regionfs.fs.fuse.transport.UringSupport;

/**
 * The transport of a mount.
 *
 * @param transport never {@link Transport#AUTO}
 * @param reason why it was chosen, as a text for users
 */
public record TransportChoice(Transport transport, String reason) {
  /**
   * @param afterCrash whether another process may take the mount over at any moment
   */
  static TransportChoice of(Transport wanted, int cpus, boolean afterCrash) {
    String obstacle = UringSupport.obstacle();
    if (obstacle.isEmpty() && afterCrash) {
      obstacle = "io_uring does not outlive a process";
    }
    Transport chosen = wanted;
    if (wanted == Transport.AUTO) {
      chosen = obstacle.isEmpty() && LibC.INSTANCE.getuid() == 0 ? Transport.URING : Transport.SPIN;
    }
    if (chosen == Transport.URING && !obstacle.isEmpty()) {
      return new TransportChoice(Transport.THREADS, obstacle);
    }
    if (chosen == Transport.SPIN && cpus == 1) {
      return new TransportChoice(Transport.THREADS, "with a single CPU nobody may spin");
    }
    return new TransportChoice(chosen, chosen == wanted ? "asked for" : "the default");
  }

  @Override
  public String toString() {
    return transport.text() + " (" + reason + ")";
  }
}
