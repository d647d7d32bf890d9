package io.regionfs.base.posix;

import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.UserNamespace;
import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.util.HashSet;
import java.util.Set;

/**
 * The user and all groups of the process that connected to a Unix socket. The kernel records them
 * at connect(2), so the process cannot lie. Source: unix(7), SO_PEERCRED and SO_PEERGROUPS.
 */
public final class PeerCredentials {
  private static final int SOL_SOCKET = 1;
  private static final int SO_PEERCRED = 17;
  private static final int SO_PEERGROUPS = 59;

  /** Offsets in struct ucred. */
  private static final int PID = 0;

  private static final int UID = 4;
  private static final int GID = 8;

  /** For NGROUPS_MAX groups. */
  private static final int MOST_BYTES = 65_536 * Integer.BYTES;

  private PeerCredentials() {}

  /** Without capabilities. No other thread may close the socket meanwhile. */
  public static Credentials of(SocketChannel socket) throws IOException {
    int descriptor = RawMemory.descriptorOf(socket);
    long value = RawMemory.allocate(MOST_BYTES + Integer.BYTES);
    try {
      int bytes = read(descriptor, SO_PEERGROUPS, value);
      Set<Integer> groups = new HashSet<>();
      for (int at = 0; at < bytes; at += Integer.BYTES) {
        groups.add(RawMemory.getInt(value + at));
      }
      read(descriptor, SO_PEERCRED, value);
      return new Credentials(
          RawMemory.getInt(value + UID),
          RawMemory.getInt(value + GID),
          Set.copyOf(groups),
          0,
          UserNamespace.FIRST,
          true);
    } finally {
      RawMemory.free(value);
    }
  }

  /** The process that has connected; 0 if it is outside of this PID namespace. */
  public static int processOf(SocketChannel socket) throws IOException {
    long value = RawMemory.allocate(MOST_BYTES + Integer.BYTES);
    try {
      read(RawMemory.descriptorOf(socket), SO_PEERCRED, value);
      return RawMemory.getInt(value + PID);
    } finally {
      RawMemory.free(value);
    }
  }

  /** Returns the length of the value. */
  private static int read(int descriptor, int option, long value) throws IOException {
    long length = value + MOST_BYTES;
    RawMemory.putInt(length, MOST_BYTES);
    if (LibC.INSTANCE.getsockopt(descriptor, SOL_SOCKET, option, value, length) != 0) {
      throw new IOException("the kernel does not say who has connected");
    }
    return RawMemory.getInt(length);
  }
}
