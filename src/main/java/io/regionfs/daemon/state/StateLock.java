package io.regionfs.daemon.state;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.metadata.server.raft.LogDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.UUID;

/**
 * Locks a state directory for one process. The kernel releases the lock when the process ends, so a
 * killed process never blocks the next one. The file stays, and names the last holder.
 */
public final class StateLock implements AutoCloseable {
  private static final String FILE = "lock";
  private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");
  private static final String PROCESS = "\\d*";

  private final FileChannel channel;

  private StateLock(FileChannel channel) {
    this.channel = channel;
  }

  /**
   * @throws CommandException if another process has the lock; the message names it
   */
  @MustBeClosed
  public static StateLock take(Path stateDirectory) {
    return take(stateDirectory, ProcessHandle.current().pid());
  }

  /**
   * @param named the process by which others can end the holder's work
   */
  @MustBeClosed
  public static StateLock take(Path stateDirectory, long named) {
    Path file = stateDirectory.resolve(FILE);
    FileChannel channel = null;
    try {
      channel =
          FileChannel.open(
              file, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
      if (!tryLock(channel)) {
        String holder = read(channel);
        channel.close();
        throw new CommandException(
            "state directory "
                + stateDirectory
                + " is in use by process "
                + (holder.isEmpty() ? "(unknown)" : holder)
                + ": unmount that one first, or give another --state-dir");
      }
      if (!read(channel).matches(PROCESS)) {
        channel.close();
        throw new CommandException(file + " is not RegionFS's: give another --state-dir");
      }
      // This is the first write of a replica, and of a node that has the metadata service.
      LogDirectory.makeRoomToStart(stateDirectory.resolve(MetaReplicaIdentity.LOG));
      LogDirectory.makeRoomToStart(
          stateDirectory.resolve(KeptFiles.METADATA).resolve(MetaReplicaIdentity.LOG));
      channel.truncate(0);
      byte[] pid = Long.toString(named).getBytes(StandardCharsets.US_ASCII);
      channel.write(ByteBuffer.wrap(pid), 0);
      return new StateLock(channel);
    } catch (IOException e) {
      throw new CommandException("cannot lock " + file + ": " + DefaultDirectories.reason(e), e);
    }
  }

  /** Whether another process has the lock. A process that has it itself must not ask. */
  public static boolean isHeld(Path stateDirectory) {
    try (FileChannel channel =
        FileChannel.open(stateDirectory.resolve(FILE), StandardOpenOption.WRITE)) {
      return !tryLock(channel);
    } catch (IOException e) {
      return false; // there is no such file
    }
  }

  /** Whether a RegionFS process has ever locked this directory. */
  static boolean isIn(Path stateDirectory) {
    try {
      return Files.readString(stateDirectory.resolve(FILE)).strip().matches(PROCESS);
    } catch (IOException e) {
      return false; // none, or one that is not text
    }
  }

  /**
   * A number for the lock of this directory under the running kernel. If the holder finds the same
   * number as an earlier process did, that process has ended.
   */
  static long mark(Path stateDirectory) throws IOException {
    Map<String, Object> file = Files.readAttributes(stateDirectory.resolve(FILE), "unix:dev,ino");
    String text = bootId() + " " + file.get("dev") + " " + file.get("ino");
    return UUID.nameUUIDFromBytes(text.getBytes(StandardCharsets.US_ASCII))
        .getMostSignificantBits();
  }

  private static String bootId() throws IOException {
    return Files.isReadable(BOOT_ID) ? Files.readString(BOOT_ID) : UUID.randomUUID().toString();
  }

  private static boolean tryLock(FileChannel channel) throws IOException {
    try {
      return channel.tryLock() != null;
    } catch (OverlappingFileLockException e) {
      return false; // this very process has it
    }
  }

  private static String read(FileChannel channel) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate(32);
    channel.read(buffer, 0);
    return new String(buffer.array(), 0, buffer.position(), StandardCharsets.US_ASCII).strip();
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
