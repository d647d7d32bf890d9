package io.regionfs.metadata.delegation;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.proto.Command;
import io.regionfs.proto.Delegated;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps commands that the service has not committed yet in files of a tmpfs. They outlive the
 * process, like the lent memory beside them, but not the host. Not safe for use by several threads.
 *
 * <p>Two files take turns: one gets the new commands, until the service has committed all those of
 * the other.
 */
class CommandJournal implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(CommandJournal.class);
  private static final long TURN_BYTES = 1 << 20;
  private static final int MOST_WAITING_BYTES = 4096;

  /** Not channels: an interrupt of the writing thread would close them. */
  private final RandomAccessFile[] files = new RandomAccessFile[2];

  /** The number of the last command in each file. */
  private final long[] last = new long[2];

  /** The length of each file. A system call to ask for it takes as long as one to write. */
  private final long[] lengths = new long[2];

  private final List<Path> paths;
  private final UserPrincipal owner;
  private int current;

  /** The commands that were added and not written yet. Then there is room for one more. */
  private byte[] records = new byte[1024];

  /** How many bytes of {@link #records} are not written yet. */
  private int waiting;

  /** The number of the last of these commands. */
  private long lastWaiting;

  /**
   * Begins with empty files.
   *
   * @param paths of the two files
   */
  CommandJournal(List<Path> paths) throws IOException {
    this.paths = paths;
    for (int i = 0; i < files.length; i++) {
      files[i] = new RandomAccessFile(paths.get(i).toFile(), "rw");
      files[i].setLength(0);
    }
    owner = Files.getOwner(paths.get(0));
  }

  /** Reads what an earlier process left, in the order of the numbers. */
  static List<Delegated> read(List<Path> paths) throws IOException {
    List<Delegated> found = new ArrayList<>();
    for (Path path : paths) {
      if (Files.exists(path)) {
        try (InputStream in = Files.newInputStream(path)) {
          Delegated next;
          while ((next = Delegated.parseDelimitedFrom(in)) != null) {
            found.add(next);
          }
        } catch (InvalidProtocolBufferException e) {
          // The process ended while it wrote this command, so nobody was told of it.
          LOG.debug("The journal ends within a command", e);
        }
      }
    }
    found.sort(Comparator.comparingLong(Delegated::getFirst));
    return found;
  }

  /**
   * Adds one command, as a {@link Delegated} behind its length. If this fails, the journal is as
   * before.
   *
   * @param first the number of the command
   * @param later whether the command may be lost with the process, so that it can be written
   *     together with the next one
   */
  void append(int node, long journal, long first, Command command, boolean later)
      throws IOException {
    int bytes =
        CodedOutputStream.computeUInt32Size(Delegated.NODE_FIELD_NUMBER, node)
            + CodedOutputStream.computeFixed64Size(Delegated.JOURNAL_FIELD_NUMBER, journal)
            + CodedOutputStream.computeUInt64Size(Delegated.FIRST_FIELD_NUMBER, first)
            + CodedOutputStream.computeMessageSize(Delegated.COMMANDS_FIELD_NUMBER, command);
    int length = CodedOutputStream.computeUInt32SizeNoTag(bytes) + bytes;
    if (records.length - waiting < length) {
      records = Arrays.copyOf(records, 2 * (waiting + length));
    }
    CodedOutputStream out = CodedOutputStream.newInstance(records, waiting, length);
    out.writeUInt32NoTag(bytes);
    out.writeUInt32(Delegated.NODE_FIELD_NUMBER, node);
    out.writeFixed64(Delegated.JOURNAL_FIELD_NUMBER, journal);
    out.writeUInt64(Delegated.FIRST_FIELD_NUMBER, first);
    out.writeMessage(Delegated.COMMANDS_FIELD_NUMBER, command);
    if (later && waiting + length < MOST_WAITING_BYTES) {
      waiting += length;
      lastWaiting = first;
    } else {
      write(waiting + length, first);
      waiting = 0;
    }
  }

  /** Writes the first bytes of {@link #records}, which end with the command of this number. */
  private void write(int length, long number) throws IOException {
    int other = 1 - current;
    if (last[other] == 0 && lengths[current] > TURN_BYTES) {
      current = other;
    }
    if (lengths[current] == 0) {
      renewIfRemoved();
    }
    RandomAccessFile file = files[current];
    try {
      file.write(records, 0, length);
    } catch (IOException e) {
      file.setLength(lengths[current]);
      file.seek(lengths[current]);
      throw e;
    }
    lengths[current] += length;
    last[current] = number;
  }

  /** A cleaner may have removed the empty current file. The lent memory renews the directory. */
  private void renewIfRemoved() throws IOException {
    Path path = paths.get(current);
    Path directory = path.resolveSibling(".");
    if (Files.notExists(path)
        && Files.exists(directory)
        && Files.getOwner(directory).equals(owner)) {
      RandomAccessFile removed = files[current];
      files[current] = new RandomAccessFile(path.toFile(), "rw");
      removed.close();
    }
  }

  /** The service has committed all commands up to this one. */
  void committed(long number) throws IOException {
    waiting = lastWaiting <= number ? 0 : waiting;
    for (int i = 0; i < files.length; i++) {
      if (last[i] != 0 && last[i] <= number) {
        last[i] = 0;
        files[i].setLength(0);
        files[i].seek(0);
        lengths[i] = 0;
      }
    }
  }

  @Override
  public void close() throws IOException {
    for (RandomAccessFile file : files) {
      file.close();
    }
  }
}
