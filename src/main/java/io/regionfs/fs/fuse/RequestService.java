package io.regionfs.fs.fuse;

import io.regionfs.base.model.Errno;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.fuse.activity.MountActivity;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.cache.PassThrough;
import io.regionfs.fs.fuse.cache.notices.PendingPageWrites;
import io.regionfs.fs.fuse.handlers.Dispatcher;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.transport.Interrupts;
import io.regionfs.fs.fuse.transport.RequestGate;
import io.regionfs.fs.fuse.transport.RequestHandler;
import io.regionfs.fs.fuse.transport.SelfRequest;
import io.regionfs.fs.fuse.transport.WorkerPool;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ScheduledExecutorService;

/**
 * Serves the requests of one mount, over any transport. Safe for use by many threads, each with its
 * own {@link Request} and {@link Reply}.
 */
public final class RequestService implements RequestHandler {
  private final KernelCaches caches;
  private final PassThrough passThrough;
  private final Dispatcher dispatcher;
  private final Interrupts interrupts;
  private final MountActivity activity = new MountActivity();
  private final RequestGate gate = new RequestGate();
  private final FuseChannel channel;
  private final NoticeChannel notices;
  private volatile List<WorkerPool> pools = List.of();
  private volatile boolean refusing;

  /**
   * @param channel for messages that no request asked for
   * @param clock the caller closes it
   * @param squashRoot root has no more rights than the user nobody
   */
  public RequestService(
      FuseChannel channel,
      FileSystem fileSystem,
      ScheduledExecutorService clock,
      boolean squashRoot,
      MountRecords records) {
    this.channel = channel;
    this.notices = new NoticeChannel(channel, gate);
    this.interrupts = new Interrupts(clock);
    this.caches =
        new KernelCaches(
            fileSystem,
            notices,
            gate,
            records.mountId(),
            System::nanoTime,
            this::waits,
            interrupts::received);
    this.passThrough = new PassThrough(channel, fileSystem, records.handles());
    this.dispatcher =
        new Dispatcher(fileSystem, caches, passThrough, interrupts, squashRoot, records);
    dispatcher.answerWaitsThrough(gate);
  }

  @Override
  public void begin(List<WorkerPool> servedBy) {
    pools = List.copyOf(servedBy);
    passThrough.begin();
    caches.begin();
  }

  /** Programs can use the mount from now on. */
  void mountedAt(Path mountPoint) {
    caches.mountedAt(mountPoint);
    dispatcher.mountedAt(mountPoint);
  }

  /** The calling thread is about to wait for requests that other threads have to serve. */
  private void waits() {
    channel.letOthersReceive();
    for (WorkerPool pool : pools) {
      pool.growIfNobodyReads();
    }
  }

  KernelCaches caches() {
    return caches;
  }

  Dispatcher dispatcher() {
    return dispatcher;
  }

  PassThrough passThrough() {
    return passThrough;
  }

  RequestGate gate() {
    return gate;
  }

  NoticeChannel notices() {
    return notices;
  }

  /** What was served since the start. */
  MountActivity activity() {
    return activity;
  }

  @Override
  public int droppingPages() {
    return caches.droppingPages();
  }

  @Override
  public Interrupts interrupts() {
    return interrupts;
  }

  @Override
  public void refuseAll() {
    caches.stopDroppingPages();
    refusing = true;
  }

  @Override
  public void received(Request request) {
    caches.pageWrites().begin(request);
  }

  @Override
  public void serve(Request request, Reply reply) {
    long unique = request.unique();
    if (!gate.tryEnterRequest()) {
      enterDuringPause(request);
    }
    try {
      if (SelfRequest.is(request)) {
        reply.begin(unique);
        reply.error(Errno.ENODATA);
      } else if (refusing) {
        dispatcher.refuse(request, reply);
      } else if (!caches.hidden().answers(request, reply)
          && !caches.writeBacks().tryAnswer(request, reply)) {
        byte[] name = activity.nameIn(request);
        long start = System.nanoTime();
        dispatcher.serve(request, reply);
        activity.served(request, name, reply, System.nanoTime() - start);
      }
    } finally {
      gate.leave();
      caches.pageWrites().end(unique);
    }
  }

  private void enterDuringPause(Request request) {
    waits();
    if (PendingPageWrites.bringsPages(request)
        || caches.descriptors().isUsedBy(request.thread())
        || caches.writeBacks().descriptors().isUsedBy(request.thread())) {
      gate.enterNeeded();
    } else {
      gate.enterRequest();
    }
  }

  @Override
  public boolean close(Duration patience) {
    if (!dispatcher.endWaits(patience)) {
      return false;
    }
    caches.close();
    dispatcher.close();
    return true;
  }
}
