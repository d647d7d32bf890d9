package io.regionfs.base.posix;

/**
 * What differs between the processors that RegionFS runs on: {@link Syscalls}, some flags, and one
 * structure. Source: asm/unistd.h and asm/fcntl.h of Linux, epoll_ctl(2).
 */
public final class Architecture {
  private static final String NAME = System.getProperty("os.arch");
  private static final boolean ARM = NAME.equals("aarch64");

  /** Of struct epoll_event, which is packed on x86 only. */
  public static final int EPOLL_EVENT_BYTES = ARM ? 16 : 12;

  public static final int EPOLL_EVENT_DATA = ARM ? 8 : 4;

  private Architecture() {}

  /** The value for the processor of this process. */
  static int choose(int x86, int arm) {
    return ARM ? arm : x86;
  }

  public static String name() {
    return NAME;
  }

  /** Why RegionFS does not run on this machine, and the cure; empty if it does. */
  public static String refusal() {
    return refusal(NAME);
  }

  static String refusal(String name) {
    return name.equals("amd64") || name.equals("aarch64")
        ? ""
        : "RegionFS runs on x86-64 and ARM64 CPUs, not on " + name + ": use another host";
  }
}
