package io.regionfs.client.nio;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.client.nio.PathWalk.Place;
import io.regionfs.fs.FileSystem;
import java.io.IOException;
import java.nio.file.ClosedFileSystemException;
import java.nio.file.Path;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs the requests of this program's user, and translates their failures. Another host may remove
 * or replace an inode after its path was resolved. Then the path is resolved again, so a name that
 * always exists is always found. Safe for use by many threads.
 *
 * @param isOpen whether the program has not closed the filesystem yet
 */
record UserRequests(
    FileSystem fileSystem, ProcessIdentity identity, PathWalk walk, BooleanSupplier isOpen) {
  /** An inode number and the place where it was found. */
  private record Target(InodeId directory, @Nullable InodeId found) {
    static Target of(Place place) {
      return new Target(
          place.directory().inode(), place.found() == null ? null : place.found().inode());
    }
  }

  /**
   * Answers a question. An interrupt does not end it: the JDK's own provider does not notice
   * interrupts here either.
   */
  <T extends @Nullable Object> T ask(@Nullable Path path, Supplier<T> question) throws IOException {
    return run(path, null, true, question);
  }

  /** Carries out a command, if the metadata service finds that this program's user may do it. */
  void command(Path path, @Nullable Path other, Runnable command) throws IOException {
    run(
        path,
        other,
        false,
        () -> {
          fileSystem.onBehalfOf(identity.caller(), command);
          return path;
        });
  }

  /**
   * @param repeatable whether the request may be made again after an interrupt
   */
  <T extends @Nullable Object> T run(
      @Nullable Path path, @Nullable Path other, boolean repeatable, Supplier<T> request)
      throws IOException {
    boolean interrupted = Thread.interrupted();
    try {
      while (true) {
        if (!isOpen.getAsBoolean()) {
          throw new ClosedFileSystemException();
        }
        try {
          return request.get();
        } catch (FsException e) {
          if (!isOpen.getAsBoolean()) {
            throw new ClosedFileSystemException();
          }
          interrupted |= e.errno() == Errno.EINTR;
          if (e.errno() != Errno.EINTR || !repeatable) {
            throw Failures.of(e, path, other);
          }
        }
      }
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /** Resolves a path and uses the result, again if an inode had gone meanwhile. */
  <T extends @Nullable Object> T at(ClusterPath path, boolean follow, Function<Place, T> use) {
    Target last = null;
    while (true) {
      Place place = walk.find(path, follow);
      try {
        return use.apply(place);
      } catch (FsException e) {
        Target target = Target.of(place);
        if (!Failures.isGone(e) || target.equals(last)) {
          throw e;
        }
        if (last != null) {
          walk.recall(place);
        }
        last = target;
      }
    }
  }

  void doAt(ClusterPath path, boolean follow, Consumer<Place> use) {
    Object _ =
        at(
            path,
            follow,
            place -> {
              use.accept(place);
              return place;
            });
  }
}
