package io.regionfs.caching.origin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.FileType;
import io.regionfs.base.posix.RawNames;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.CacheEntry;
import io.regionfs.proto.CacheImport;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The counts and remarks of one import. Safe for use by many threads. */
final class ImportProgress {
  private static final int MOST_REMARKS = 10;

  @GuardedBy("this")
  private final CacheImport.Builder state = CacheImport.newBuilder();

  /** The lowest directory that has the origin and the targets of its links, from the root. */
  @GuardedBy("this")
  private @Nullable List<String> commonParent;

  synchronized CacheImport state() {
    return state.build();
  }

  /** The cache has a file of this size. */
  synchronized void shows(long bytes) {
    state.setFiles(state.getFiles() + 1).setBytes(state.getBytes() + bytes);
  }

  synchronized void listed(long keys) {
    state.setListed(keys);
  }

  synchronized boolean removed(int names) {
    state.setRemoved(state.getRemoved() + names);
    return true;
  }

  synchronized void committed(CacheEntry change) {
    if (change.getTypeValue() == 0) {
      state.setRemoved(state.getRemoved() + 1);
    } else if (change.getReplaces() == 0) {
      state.setAdded(state.getAdded() + 1);
    } else if (ProtoConversions.type(change.getType()) != FileType.DIRECTORY) {
      state.setReplaced(state.getReplaced() + 1);
    }
  }

  synchronized void restricted(String shownPath) {
    if (state.getRestricted().isEmpty()) {
      state.setRestricted(shownPath);
    }
  }

  synchronized void unidentified(String shownPath) {
    if (state.getUnidentified().isEmpty()) {
      state.setUnidentified(shownPath);
    }
  }

  /**
   * @param target null if it does not exist
   */
  synchronized void leadsOut(List<String> origin, @Nullable List<String> target) {
    state.setLinksOut(state.getLinksOut() + 1);
    if (target != null) {
      List<String> before = Objects.requireNonNullElse(commonParent, origin);
      commonParent = List.copyOf(before.subList(0, LinkTargets.common(before, target)));
      state.setCommonParent(RawNames.shown("/" + String.join("/", commonParent)));
    }
  }

  synchronized void leftOut(String shownPath, String why) {
    state.setLeftOut(state.getLeftOut() + 1);
    if (state.getLeftOut() <= MOST_REMARKS) {
      state.addRemarks(shownPath + " is left out: " + why);
    }
  }

  synchronized void hiddenChange(String shownPath) {
    state.setHiddenChanges(state.getHiddenChanges() + 1);
    if (state.getHiddenChanges() <= MOST_REMARKS) {
      state.addHiddenPaths(shownPath);
    }
  }

  /** Of an import that fails before its first change, the last remark says why. */
  synchronized void failed(String shownPath, String why) {
    state.setFailed(state.getFailed() + 1);
    if (state.getFailed() <= MOST_REMARKS) {
      state.addRemarks(why.startsWith(shownPath + ": ") ? why : shownPath + ": " + why);
    }
  }

  synchronized void finished() {
    state.setFinished(true);
  }
}
