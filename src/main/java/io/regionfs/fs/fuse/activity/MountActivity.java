package io.regionfs.fs.fuse.activity;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.fuse.protocol.NodeIds;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Attr;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Entry;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Create;
import io.regionfs.fs.fuse.protocol.RequestLayout.Header;
import io.regionfs.fs.fuse.protocol.RequestLayout.Mkdir;
import io.regionfs.fs.fuse.protocol.RequestLayout.Rename;
import io.regionfs.fs.fuse.protocol.RequestLayout.Rename2;
import io.regionfs.fs.fuse.protocol.RequestLayout.Write;
import java.util.Arrays;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/** What programs do in a mount. Safe for use by many threads. */
public final class MountActivity {
  private static final int TYPE_BITS = 0170000;
  private static final int DIRECTORY = 0040000;
  private static final int RENAME_EXCHANGE = 2;

  private final RequestCounts requests = new RequestCounts();
  private final BusyFiles files = new BusyFiles(System::nanoTime);
  private final RecentNames names = new RecentNames();
  private final LongAdder readBytes = new LongAdder();

  public RequestCounts requests() {
    return requests;
  }

  /** What all READ requests have returned, wherever the bytes came from. */
  public long readBytes() {
    return readBytes.sum();
  }

  public BusyFiles files() {
    return files;
  }

  public RecentNames names() {
    return names;
  }

  /**
   * The name that a request looks up or creates; null if it does neither. Of a rename, both names
   * with a NUL between them. To be called before the request is served: some transports put the
   * reply where the name is. Never throws.
   */
  public byte @Nullable [] nameIn(Request in) {
    if (in.length() < Header.BYTES) {
      return null;
    }
    try {
      return switch (in.opcode()) {
        case Opcode.LOOKUP -> in.string(Header.BYTES);
        case Opcode.CREATE -> in.string(Create.NAME);
        case Opcode.MKDIR -> in.string(Mkdir.NAME);
        case Opcode.RENAME -> bothNames(in, Rename.NAMES);
        case Opcode.RENAME2 -> bothNames(in, Rename2.NAMES);
        default -> null;
      };
    } catch (FsException e) {
      return null; // it has no name, and will be refused
    }
  }

  private static byte[] bothNames(Request in, int at) {
    int first = in.string(at).length + 1;
    return in.bytes(at, first + in.string(at + first).length);
  }

  /**
   * A request was served in so many nanoseconds. Only its header and struct are still there. Never
   * throws.
   *
   * @param name from {@link #nameIn}
   */
  public void served(Request in, byte @Nullable [] name, Reply out, long nanos) {
    if (in.length() < Header.BYTES) {
      return;
    }
    int opcode = in.opcode();
    requests.served(opcode == Opcode.READDIRPLUS ? Opcode.READDIR : opcode, nanos);
    if (!out.succeeded()) {
      return; // from here on, the request is known to be complete
    }
    switch (opcode) {
      case Opcode.READ -> {
        readBytes.add(out.dataBytes());
        files.read(in.node().value(), out.dataBytes());
      }
      case Opcode.OPEN -> files.opened(in.node().value());
      case Opcode.WRITE -> files.written(in.node().value(), in.int32(Write.SIZE));
      case Opcode.RENAME, Opcode.RENAME2 -> {
        if (name != null) {
          renamed(in, name);
        }
      }
      default -> {
        if (name != null && name.length > 0) {
          named(in, name, out);
        }
      }
    }
  }

  private void named(Request in, byte[] name, Reply out) {
    long inode = NodeIds.inode(new InodeId(out.sentInt64(Entry.NODE))).value();
    if (inode != 0 && !isDots(name)) {
      boolean directory = (out.sentInt32(Entry.ATTR + Attr.MODE) & TYPE_BITS) == DIRECTORY;
      names.found(inode, directory, in.node().value(), name);
    }
  }

  private void renamed(Request in, byte[] both) {
    int end = 0;
    while (both[end] != 0) {
      end++;
    }
    names.renamed(
        in.node().value(),
        Arrays.copyOf(both, end),
        in.inode(Rename.NEW_PARENT).value(),
        Arrays.copyOfRange(both, end + 1, both.length),
        in.opcode() == Opcode.RENAME2 && (in.int32(Rename2.FLAGS) & RENAME_EXCHANGE) != 0);
  }

  private static boolean isDots(byte[] name) {
    return name[0] == '.' && (name.length == 1 || (name.length == 2 && name[1] == '.'));
  }
}
