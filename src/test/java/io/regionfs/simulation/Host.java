package io.regionfs.simulation;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;

/** A simulated host, on which one process at a time runs. */
public abstract class Host {
  public final String name;
  final InetSocketAddress address;

  final Scheduler scheduler;
  private final List<SimulatedProcess> processes = new ArrayList<>();

  Host(Scheduler scheduler, String name, int port) {
    this.scheduler = scheduler;
    this.name = name;
    this.address = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
    reboot();
  }

  /** For a host on which nothing runs. Its clock begins anew. */
  final void reboot() {
    processes.add(new SimulatedProcess(scheduler, name));
    process().kill();
  }

  /** The last one, which may be dead. */
  public final SimulatedProcess process() {
    return processes.getLast();
  }

  final List<SimulatedProcess> processes() {
    return processes;
  }

  /** Does not wait for the process. */
  public final void start() {
    processes.add(process().successor());
    boot(process());
  }

  /** As SIGKILL. */
  public void kill() {
    process().kill();
  }

  @Override
  public final String toString() {
    return name;
  }

  abstract void boot(SimulatedProcess started);
}
