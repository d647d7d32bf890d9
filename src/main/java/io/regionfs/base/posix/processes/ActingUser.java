package io.regionfs.base.posix.processes;

import io.regionfs.base.model.Credentials;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.base.posix.SystemCallException;
import java.io.IOException;
import java.util.Set;

/**
 * Lets one thread of a root process use files with the rights of another user.
 *
 * <p>The C library changes the ids of all threads, so this makes the system calls itself. Only the
 * effective ids change. That takes all effective capabilities from the thread, and the other user
 * can neither signal nor trace it. Source: setresuid(2), capabilities(7), nptl(7).
 */
public final class ActingUser {
  private static final int UNCHANGED = -1;
  private static final Credentials OWN = readOwn();

  private static final ThreadLocal<Credentials> CURRENT = ThreadLocal.withInitial(() -> OWN);

  private ActingUser() {}

  /** Must not start threads, which would keep the rights. */
  @FunctionalInterface
  public interface Work<T> {
    T run() throws IOException;
  }

  private static Credentials readOwn() {
    int uid = LibC.INSTANCE.getuid();
    int gid = LibC.INSTANCE.getgid();
    Credentials own = ThreadCredentials.of(LibC.INSTANCE.gettid(), uid, gid);
    return own == null ? Credentials.of(uid, gid) : own;
  }

  /** The user and the groups of this process. */
  public static Credentials own() {
    return OWN;
  }

  /** Whether this process is of that user, or of root. */
  public static boolean canBe(Credentials user) {
    return OWN.uid() == 0 || OWN.uid() == user.uid();
  }

  /**
   * Does the work in this thread. Calls may be nested. EPERM if the process cannot be that user.
   */
  public static <T> T as(Credentials user, Work<T> work) throws IOException {
    Credentials before = CURRENT.get();
    if (user.uid() == OWN.uid() && before.equals(OWN)) {
      return work.run();
    }
    if (user.uid() == UNCHANGED || user.gid() == UNCHANGED) {
      throw new IOException("no user or group has the number " + UNCHANGED);
    }
    try {
      become(user);
      return work.run();
    } finally {
      become(before);
    }
  }

  private static void become(Credentials user) throws SystemCallException {
    CURRENT.set(user);
    setEffective(Syscalls.SETRESUID, OWN.uid());
    setGroups(user.groups());
    setEffective(Syscalls.SETRESGID, user.gid());
    setEffective(Syscalls.SETRESUID, user.uid());
  }

  private static void setEffective(long call, int id) throws SystemCallException {
    if (LibC.INSTANCE.syscall(call, UNCHANGED, Integer.toUnsignedLong(id), UNCHANGED, 0, 0, 0)
        < 0) {
      throw AtSyscalls.failure();
    }
  }

  private static void setGroups(Set<Integer> groups) throws SystemCallException {
    long list = RawMemory.allocate((groups.size() + 1L) * Integer.BYTES);
    try {
      long at = list;
      for (int group : groups) {
        RawMemory.putInt(at, group);
        at += Integer.BYTES;
      }
      if (LibC.INSTANCE.syscall(Syscalls.SETGROUPS, groups.size(), list, 0, 0, 0, 0) < 0) {
        throw AtSyscalls.failure();
      }
    } finally {
      RawMemory.free(list);
    }
  }
}
