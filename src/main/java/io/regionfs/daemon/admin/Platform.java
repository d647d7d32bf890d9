package io.regionfs.daemon.admin;

import io.regionfs.base.model.Release;
import java.util.Objects;

/**
 * The reply to {@link ControlCommand#PLATFORM}: what a node runs on. It has no host's name, address
 * or path, so every user may read and publish it.
 *
 * @param requests how they come from the kernel
 */
public record Platform(
    String version,
    String kernel,
    long processors,
    String java,
    String compiler,
    String requests,
    Device device) {

  /**
   * @param port 0: the software device
   */
  public record Device(
      String name,
      long port,
      String transport,
      long mtu,
      boolean onDemandPaging,
      String lockedMemory,
      boolean encrypted) {}

  /** For the node of this process. */
  public static Platform of(NodeStatus status) {
    NodeStatus.Device fabric = status.fabric();
    return new Platform(
        Release.version(),
        System.getProperty("os.version") + " " + System.getProperty("os.arch"),
        Runtime.getRuntime().availableProcessors(),
        System.getProperty("java.version"),
        Objects.toString(status.node().compiler()),
        status.node().transport(),
        new Device(
            fabric.device(),
            fabric.port(),
            fabric.transport(),
            fabric.mtu(),
            fabric.onDemandPaging(),
            fabric.memoryLock(),
            fabric.encrypted()));
  }
}
