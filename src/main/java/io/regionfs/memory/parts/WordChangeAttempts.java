package io.regionfs.memory.parts;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RequestProgress;
import io.regionfs.base.model.RequestProgress.SentChange;
import io.regionfs.memory.AppendOutcomeQuery;
import io.regionfs.memory.Region;
import io.regionfs.memory.WordCall;
import io.regionfs.metadata.VersionGate;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Makes one change of a word once (decision 86). An attempt is repeated only when it is known to be
 * at no replica. The host that has got it is asked first. If that host is gone or cannot tell, the
 * word's present primary is. For one thread.
 */
final class WordChangeAttempts {
  /** Each further attempt in doubt needs another failure. */
  private static final int MOST_IN_DOUBT = 8;

  private final InodeId inode;
  private final LayoutRegion file;
  private final ClusterRegions regions;
  private final WordCall call;
  private final RequestProgress progress = RequestProgress.of(RequestProgress.Change.WORD);

  /** The last attempt, also of an earlier process. */
  private @Nullable SentChange sent = progress.earlierWordChange();

  WordChangeAttempts(InodeId inode, LayoutRegion file, ClusterRegions regions, WordCall call) {
    this.inode = inode;
    this.file = file;
    this.regions = regions;
    this.call = call.from(regions.self());
  }

  WordCall.Result run() {
    OptionalLong made = sent == null ? OptionalLong.empty() : findInherited(sent);
    WordCall.Result result = made.isPresent() ? call.resultOf(made.getAsLong()) : change();
    progress.onWordChanged(result.old());
    return result;
  }

  private OptionalLong findInherited(SentChange earlier) {
    AppendOutcomeQuery query = new AppendOutcomeQuery(earlier.id(), earlier.since(), false, true);
    try {
      return regions.at(earlier.host()).findWordChange(inode, earlier.host(), query);
    } catch (FsException e) {
      return askPrimary(e);
    }
  }

  private WordCall.Result change() {
    long own = progress.change() == null ? regions.appendIds().take() : 0;
    try {
      for (int inDoubt = 1; ; inDoubt++) {
        try {
          return file.followWord(call.offset(), (region, host) -> attempt(region, host, own));
        } catch (FsException e) {
          if (inDoubt == MOST_IN_DOUBT) {
            throw e;
          }
          OptionalLong made = askPrimary(e);
          if (made.isPresent()) {
            return call.resultOf(made.getAsLong());
          }
        }
      }
    } finally {
      regions.appendIds().giveBack(own);
    }
  }

  private WordCall.Result attempt(Region region, NodeId host, long own) {
    boolean isPassedOn =
        VersionGate.allows(VersionGate.REPLICATED_WORDS, regions.metadata().clusterVersion());
    long given = progress.changingWordAt(host, isPassedOn);
    long id = given != 0 ? given : own;
    sent = new SentChange(id, host, regions.environment().nanos(), isPassedOn);
    return region.useWord(call.withId(id));
  }

  /** Throws the failure, unless it has left the last attempt in doubt and the primary ends that. */
  private OptionalLong askPrimary(FsException failure) {
    SentChange last = sent;
    if (failure.errno() != Errno.ECONNRESET
        || last == null
        || !last.isPassedOn()
        || Thread.currentThread().isInterrupted()) {
      throw failure;
    }
    AppendOutcomeQuery query = new AppendOutcomeQuery(last.id(), last.since(), true, false);
    try {
      return file.follow(region -> region.findWordChange(call.offset(), query));
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) { // after which a program would repeat the change
        Thread.currentThread().interrupt();
      }
      failure.addSuppressed(e);
      throw failure;
    }
  }
}
