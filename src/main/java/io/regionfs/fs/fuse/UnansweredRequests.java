package io.regionfs.fs.fuse;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Header;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.transport.DeviceChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;

/**
 * The requests that a process has received before it ended. Source: fuse_resend in fs/fuse/dev.c,
 * Linux 6.9.
 */
public final class UnansweredRequests {
  private static final int RESEND = 7;

  /** What the node's own threads ask of their mount. */
  private static final Set<Integer> OF_NODES =
      Set.of(
          Opcode.LOOKUP,
          Opcode.GETATTR,
          Opcode.STATX,
          Opcode.SETATTR,
          Opcode.OPEN,
          Opcode.OPENDIR,
          Opcode.READ,
          Opcode.FLUSH,
          Opcode.GETXATTR);

  private UnansweredRequests() {}

  /** Has the kernel send them again, before all others. Returns the errno of its refusal, or 0. */
  static int resend(FuseChannel channel) {
    long notice = RawMemory.allocate(Header.BYTES);
    try {
      RawMemory.putInt(notice + Header.LENGTH, Header.BYTES);
      RawMemory.putInt(notice + Header.ERROR, RESEND);
      RawMemory.putLong(notice + Header.UNIQUE, 0);
      return channel.tell(notice, Header.BYTES);
    } finally {
      RawMemory.free(notice);
    }
  }

  /**
   * Refuses the requests that an earlier process has sent to its own mount, because it cannot end
   * before. All others stay unanswered.
   *
   * @param fd of the connection, which no other process serves
   */
  public static void refuseThoseOf(long process, int fd) {
    DeviceChannel channel = new DeviceChannel(fd);
    try (FuseSession.NativeBuffer buffer = new FuseSession.NativeBuffer(FuseLimits.BUFFER_BYTES);
        Reply reply = new Reply(channel, buffer)) {
      Request request = new Request(buffer);
      int flags = LibC.INSTANCE.fcntl(fd, LibC.F_GETFL, 0);
      LibC.INSTANCE.fcntl(fd, LibC.F_SETFL, flags | LibC.O_NONBLOCK);
      var _ = resend(channel);
      for (long length;
          (length = LibC.INSTANCE.read(fd, buffer.address(), buffer.capacity())) > 0; ) {
        request.received((int) length);
        if (OF_NODES.contains(request.opcode())
            && Files.exists(Path.of("/proc/" + process + "/task/" + request.thread()))) {
          reply.begin(request.unique());
          reply.error(Errno.EIO);
        }
      }
    }
  }
}
