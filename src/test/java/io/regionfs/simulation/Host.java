package io.regionfs.simulation;

import java.net.InetAddress;
import java.net.InetSocketAddress;

/** A simulated host, on which one process at a time runs. */
abstract class Host {
  final String name;
  final InetSocketAddress address;

  private final Scheduler scheduler;
  private SimulatedProcess process;

  Host(Scheduler scheduler, String name, int port) {
    this.scheduler = scheduler;
    this.name = name;
    this.address = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
    this.process = new SimulatedProcess(scheduler, name);
    process.kill();
  }

  /** The last one, which may be dead. */
  final SimulatedProcess process() {
    return process;
  }

  final void start() {
    process = new SimulatedProcess(scheduler, name);
    boot(process);
  }

  abstract void boot(SimulatedProcess started);
}
