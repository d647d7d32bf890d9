package io.regionfs.copy.staging;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.Attributes;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** What the workers of one request have to report. Thread-safe. */
public final class CopyNotes {
  private static final int MOST_NAMED = 100;

  /**
   * The target squashes root, knows no modes or attributes, has no room for an attribute, or the
   * file is another user's.
   */
  private static final Set<Errno> REFUSALS =
      Set.of(Errno.EPERM, Errno.EACCES, Errno.EINVAL, Errno.E2BIG, Errno.ERANGE, Errno.ENOSPC);

  private final StagingMessages.Copy request;
  private final AtomicReference<@Nullable String> failure = new AtomicReference<>();
  private final AtomicReference<String> warning = new AtomicReference<>("");
  private final Queue<String> remarks = new ConcurrentLinkedQueue<>();
  private final Queue<String> vanished = new ConcurrentLinkedQueue<>();
  private final Set<String> missing = new ConcurrentSkipListSet<>();

  CopyNotes(StagingMessages.Copy request) {
    this.request = request;
  }

  static boolean isRefusal(int errno) {
    return AtSyscalls.isUnsupported(errno)
        || REFUSALS.stream().anyMatch(refusal -> refusal.code() == errno);
  }

  static String shown(String directory, String name) {
    return directory + RawNames.shown(name.substring(1));
  }

  /** Only the first failure is told, and only the first warning. */
  void fail(String text) {
    failure.compareAndSet(null, text);
  }

  public boolean hasFailed() {
    return failure.get() != null;
  }

  void warn(String text) {
    warning.updateAndGet(first -> first.isEmpty() ? text : first);
  }

  void remark(String text) {
    remarks.add(text);
  }

  /** The source of a stage-in has lost the name. */
  void onVanished(String name) {
    vanished.add(name);
  }

  /** A stage-out could not copy these files. */
  void onMissing(List<String> names) {
    missing.addAll(names);
  }

  /** Warns if the source refuses to show an extended attribute, and throws any other failure. */
  void onUnreadableXattr(String name, SystemCallException failure) throws SystemCallException {
    if (!isRefusal(failure.errno())) {
      throw failure;
    }
    warn(shown(request.from(), name) + ": cannot read its attributes: " + failure.getMessage());
  }

  /**
   * Warns of the attributes that the target has refused, and throws if another attempt may succeed.
   * Any other failure fails the request, but the copy stays, because it has all its bytes.
   */
  void onAttributes(String name, List<Attributes.Failure> failures) throws SystemCallException {
    for (Attributes.Failure one : failures) {
      String text = "cannot set " + one.what() + ": " + one.reason();
      if (one.errno() == Errno.ESTALE.code() || one.errno() == Errno.EINTR.code()) {
        throw new SystemCallException(one.errno(), text);
      } else if (isRefusal(one.errno())) {
        warn(shown(request.to(), name) + ": " + text);
      } else {
        fail("cannot write " + shown(request.to(), name) + ": " + text);
      }
    }
  }

  /** The first failure, and the files that are missing. Only if it {@link #hasFailed}. */
  public String failure() {
    return failure.get() + notCopied();
  }

  public StagingMessages.Copied reply() {
    return new StagingMessages.Copied(
        Objects.requireNonNull(warning.get()), List.copyOf(remarks), List.copyOf(vanished));
  }

  private String notCopied() {
    String some =
        missing.stream()
            .limit(MOST_NAMED)
            .map(name -> shown(request.from(), name))
            .collect(Collectors.joining(", "));
    int more = missing.size() - MOST_NAMED;
    return missing.isEmpty()
        ? ""
        : "; not copied: " + some + (more > 0 ? " and " + more + " more" : "");
  }
}
