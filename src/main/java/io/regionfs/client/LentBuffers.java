package io.regionfs.client;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExportingProcess;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.CallerAccess;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.words.WordMessages;
import io.regionfs.memory.words.WordSubscriptions;
import io.regionfs.memory.words.WordWatches;
import io.regionfs.metadata.NewInode;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * The buffers of this program that are files. Each file ends with the program: the metadata service
 * removes its names when the program has left or its lease has ended.
 */
final class LentBuffers implements RpcHandler, AutoCloseable {
  private final Fabric fabric;
  private final MetadataClient metadata;
  private final WordWatches watches;
  private final WordSubscriptions subscriptions;
  private final Map<InodeId, LentBuffer> buffers = new ConcurrentHashMap<>();

  /** The caller closes the fabric and the metadata client. */
  LentBuffers(Environment environment, Fabric fabric, MetadataClient metadata) {
    this.watches = new WordWatches(environment);
    this.subscriptions = new WordSubscriptions(environment, watches);
    this.fabric = fabric;
    this.metadata = metadata;
  }

  /**
   * Makes a file of a buffer.
   *
   * @param command runs a change of names as the program's user may do it
   * @return ends the file; then no other host can touch the buffer any more
   * @throws IOException if the device cannot register the buffer
   */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // closed by the result
  Closeable lend(
      ByteBuffer memory,
      InodeId directory,
      Name name,
      int mode,
      Caller caller,
      NodeId self,
      Consumer<Runnable> command)
      throws IOException {
    LentBuffer buffer = new LentBuffer(memory, fabric);
    boolean done = false;
    InodeId made = null;
    try {
      // The file gets its name last, so nobody sees it without its bytes.
      Attributes file = metadata.create(unnamed(directory, mode, caller, self));
      made = file.inode();
      InodeId inode = made;
      buffer.inode(inode);
      buffers.put(inode, buffer);
      var _ = metadata.closeWrite(inode, buffer.stat());
      command.accept(() -> name(inode, directory, name));
      done = true;
      return () -> end(inode);
    } finally {
      if (made != null) {
        close(made);
      }
      if (!done) {
        if (made != null) {
          buffers.remove(made);
        }
        buffer.close();
      }
    }
  }

  private void close(InodeId inode) {
    var _ = metadata.close(inode, null);
  }

  private void name(InodeId inode, InodeId directory, Name name) {
    var _ = metadata.link(inode, directory, name);
  }

  private static NewInode unnamed(InodeId directory, int mode, Caller caller, NodeId self) {
    int pid = Math.toIntExact(ProcessHandle.current().pid());
    return new NewInode(directory, null, FileType.FILE, mode, caller)
        .home(self)
        .endingWith(new ExportingProcess(pid, Processes.startOf(pid)))
        .linkable(true)
        .opened(true);
  }

  private void end(InodeId inode) {
    LentBuffer buffer = buffers.remove(inode);
    if (buffer == null) {
      return;
    }
    try {
      var _ = metadata.endExport(inode);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
    } finally {
      buffer.close();
    }
  }

  @Override
  public void handle(Request request, RpcResponder responder) {
    HomeCall call = request.getHome();
    if (call.hasAwaitWords()) {
      subscriptions.poll(call.getAwaitWords(), responder);
      return;
    }
    long mark = watches.mark();
    HomeReply answer;
    try {
      answer = answer(call, CallerAccess.of(request, responder));
    } catch (FsException e) {
      responder.reply(ErrorReplies.of(e));
      return;
    }
    InodeId inode = new InodeId(call.getInode());
    // A repeated call may have changed its word long ago. The next scan finds it otherwise.
    if ((call.hasChangeWord() || call.getUseWord().hasChange()) && call.getUnansweredNanos() == 0) {
      WordCall made = WordMessages.call(call);
      watches.onChanged(inode, made.offset(), WordMessages.result(made, answer).current(), mark);
    }
    Reply reply = Reply.newBuilder().setHome(answer).build();
    subscriptions.answer(call, reply, word -> watched(inode, word), responder);
  }

  private WordWatches.Word watched(InodeId inode, WordCall call) {
    return new WordWatches.Word(
        inode, call.offset(), () -> OptionalLong.of(find(inode).load(call)));
  }

  private LentBuffer find(InodeId inode) {
    LentBuffer buffer = buffers.get(inode);
    if (buffer == null) {
      throw new FsException(Errno.EIO, "the program does not lend this memory any more");
    }
    return buffer;
  }

  private HomeReply answer(HomeCall call, Access access) {
    return switch (call.getCallCase()) {
      case READ_FILES ->
          // each host reads them by itself
          HomeReply.getDefaultInstance();
      case CHECK_ALLOWANCES ->
          // a program's memory counts for no quota
          HomeReply.getDefaultInstance();
      case FIND_MISSING -> {
        InodeList.Builder missing = InodeList.newBuilder();
        call.getFindMissing().getInodesList().stream()
            .filter(inode -> !buffers.containsKey(new InodeId(inode)))
            .forEach(missing::addInodes);
        yield HomeReply.newBuilder().setMissing(missing).build();
      }
      default -> find(new InodeId(call.getInode())).answer(call, access);
    };
  }

  /** Ends what the program has not ended. The metadata service removes the names. */
  @Override
  public void close() {
    subscriptions.close();
    watches.close();
    buffers.values().forEach(LentBuffer::close);
    buffers.clear();
  }
}
