package io.regionfs.fs.inodes;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExportingProcess;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.processes.ProcessInspector;
import io.regionfs.base.posix.processes.ProcessWatch;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.Export;
import io.regionfs.metadata.Metadata;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Files whose home is this host and that live as long as a process.
 *
 * <p>When the process ends, for whatever reason, the metadata service removes all names of the file
 * and tells the nodes that have it open. The home frees the bytes. It does so after {@link
 * #BYTES_STAY} at the latest, even if the service does not answer.
 */
public final class ExportedFiles implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ExportedFiles.class);
  private static final Duration BYTES_STAY = Duration.ofSeconds(2);
  private static final Duration RETRY = Duration.ofSeconds(1);
  private static final int THREADS = 2;

  private final Metadata metadata;
  private final Regions regions;
  private final OpenInodes inodes;
  private final ProcessWatch watch = new ProcessWatch();
  private final Map<InodeId, ExportingProcess> watched = new ConcurrentHashMap<>();

  /** For each file, the opens for writing that have not been closed. */
  private final Map<InodeId, Set<Writer>> writers = new ConcurrentHashMap<>();

  private final Workers workers;

  /**
   * One open of a file for writing. Instances are compared by identity, because a thread may open
   * the same file several times.
   */
  public static final class Writer {
    private final int thread;

    private Writer(int thread) {
      this.thread = thread;
    }
  }

  /** The caller closes all arguments. */
  public ExportedFiles(
      Environment environment, Metadata metadata, Regions regions, OpenInodes inodes) {
    this.metadata = metadata;
    this.regions = regions;
    this.inodes = inodes;
    this.workers = new Workers(environment, "exporters", THREADS);
  }

  /**
   * The process that a thread belongs to. ESRCH if this node does not see it, for example because
   * it is in another PID namespace.
   */
  public static ExportingProcess of(int thread) {
    int pid = thread <= 0 ? 0 : Processes.processOf(thread);
    long start = pid == 0 ? 0 : ProcessInspector.PATIENT.of(pid, () -> Processes.startOf(pid), -1L);
    if (start < 0) {
      throw new FsException(Errno.EAGAIN, "process " + pid + " is starting a program: try again");
    }
    if (start == 0) {
      throw new FsException(Errno.ESRCH, "this daemon sees no process " + thread);
    }
    return new ExportingProcess(pid, start);
  }

  /**
   * Chooses the exporter of a file when a thread sets the lifetime "owner". This is the thread's
   * own process if it has the file open for writing, otherwise another process that has. EINVAL if
   * there is none.
   */
  public ExportingProcess ownerOf(InodeId inode, int caller) {
    int callers = Processes.processOf(caller);
    int other = 0;
    for (Writer writer : writers.getOrDefault(inode, Set.of())) {
      int process = Processes.processOf(writer.thread);
      if (process != 0 && process == callers) {
        return of(process);
      }
      other = other == 0 ? process : other;
    }
    if (other == 0) {
      throw new FsException(Errno.EINVAL, "no process here has it open for writing: say owner:PID");
    }
    return of(other);
  }

  /** A thread has opened the file for writing. */
  public Writer opened(InodeId inode, int thread) {
    Writer writer = new Writer(thread);
    writers.compute(
        inode,
        (id, others) -> {
          Set<Writer> all = others == null ? ConcurrentHashMap.newKeySet(1) : others;
          all.add(writer);
          return all;
        });
    return writer;
  }

  /** The file has been closed. May be called twice. */
  public void closed(InodeId inode, Writer writer) {
    writers.computeIfPresent(
        inode,
        (id, all) -> {
          all.remove(writer);
          return all.isEmpty() ? null : all;
        });
  }

  /**
   * Watches the exporter of a file: when this process ends, the file ends. The metadata service
   * knows of the exporter already.
   */
  public void watch(InodeId inode, ExportingProcess exporter) {
    ExportingProcess before = watched.put(inode, exporter);
    if (!exporter.equals(before)) {
      watch.watch(exporter.pid(), exporter.start(), () -> gone(inode, exporter));
    }
  }

  /** The file lives until it is unlinked. */
  public void unwatch(InodeId inode) {
    watched.remove(inode);
  }

  private void gone(InodeId inode, ExportingProcess exporter) {
    if (exporter.equals(watched.get(inode))) {
      LOG.debug("process {} has ended, and inode {} with it", exporter.pid(), inode);
      workers.executeUnlessClosed(() -> end(inode, exporter));
      workers.schedule(BYTES_STAY, () -> endBytes(inode, exporter));
    }
  }

  private void end(InodeId inode, ExportingProcess exporter) {
    if (!exporter.equals(watched.get(inode))) {
      return;
    }
    try {
      var _ = metadata.endExport(inode);
      inodes.ended(inode);
      endBytes(inode, exporter);
      watched.remove(inode, exporter);
    } catch (FsException e) {
      LOG.warn("inode {} whose exporter has ended still has a name: {}", inode, e.getMessage());
      workers.schedule(RETRY, () -> end(inode, exporter));
    }
  }

  private void endBytes(InodeId inode, ExportingProcess exporter) {
    if (exporter.equals(watched.get(inode))) {
      regions.end(inode);
    }
  }

  /**
   * For the start, and for when this node has joined again. Asks the metadata service which files
   * of this host live as long as a process, and watches these processes. Ends the files that the
   * service has ended meanwhile. Does not wait.
   */
  public void resume() {
    workers.executeUnlessClosed(this::resumeNow);
  }

  private void resumeNow() {
    try {
      Set<InodeId> known = new HashSet<>();
      for (Export export : metadata.exports()) {
        known.add(export.inode());
        watch(export.inode(), export.exporter());
      }
      for (InodeId inode : List.copyOf(watched.keySet())) {
        if (!known.contains(inode) && isEnded(inode)) {
          watched.remove(inode);
          inodes.ended(inode);
          regions.end(inode);
        }
      }
    } catch (FsException e) {
      LOG.warn("what is exported from here is not known yet: {}", e.getMessage());
      workers.schedule(RETRY, this::resumeNow);
    }
  }

  /**
   * Another node has changed this inode. If it is open here, a thread checks whether the file has
   * ended.
   */
  public void recalled(InodeId inode) {
    if (inodes.pages(inode) != null) {
      workers.executeUnlessClosed(() -> look(inode));
    }
  }

  private void look(InodeId inode) {
    try {
      if (isEnded(inode)) {
        inodes.ended(inode);
      }
    } catch (FsException e) {
      LOG.debug("whether inode {} was ended is not known: {}", inode, e.getMessage());
    }
  }

  /** Whether the file has ended or no longer exists. */
  public boolean isEnded(InodeId inode) {
    try {
      Export export = metadata.export(inode);
      return export != null && export.ended();
    } catch (FsException e) {
      if (e.errno() == Errno.ENOENT) {
        return true;
      }
      throw e;
    }
  }

  /**
   * From now on, this object ends no file. When the node leaves, the metadata service ends them
   * all.
   */
  @Override
  public void close() {
    watch.close();
    workers.closeAndAwait(Duration.ofSeconds(10));
  }
}
