package io.regionfs.metaserver;

import io.regionfs.metaserver.state.DelegatedNamespace;
import io.regionfs.proto.Query;
import io.regionfs.proto.Request;
import java.util.List;

/**
 * Which nodes have used directories lately, as far as they asked this leader. Directories share
 * places, so a node may get a directory that another one uses, and has to return it.
 */
final class RecentUsers {
  private static final int PLACES = 1 << 15;

  private final long[] directories = new long[PLACES];
  private final int[] users = new int[PLACES];
  private final long[] lastUse = new long[PLACES];

  /** When another node than the last user used the directory last. */
  private final long[] lastUseByOthers = new long[PLACES];

  private static int place(long directory) {
    return (int) directory & (PLACES - 1);
  }

  void note(Request request, long now) {
    if (request.getNode() != 0) {
      for (long directory : directoriesIn(request)) {
        note(directory, request.getNode(), now);
      }
    }
  }

  private static List<Long> directoriesIn(Request request) {
    Query query = request.getQuery();
    return switch (query.getQueryCase()) {
      case LOOKUP -> List.of(query.getLookup().getParent());
      case LIST -> List.of(query.getList().getDirectory());
      default -> DelegatedNamespace.directoriesIn(request.getOperation());
    };
  }

  private void note(long directory, int node, long now) {
    int place = place(directory);
    if (directories[place] != directory) {
      directories[place] = directory;
      lastUseByOthers[place] = Long.MIN_VALUE;
    } else if (users[place] != node) {
      lastUseByOthers[place] = lastUse[place];
    }
    users[place] = node;
    lastUse[place] = now;
  }

  /** Whether another node has used the directory at or after this time. */
  boolean isUsedByOthers(long directory, int node, long since) {
    int place = place(directory);
    long last = users[place] == node ? lastUseByOthers[place] : lastUse[place];
    return directories[place] == directory && last >= since;
  }
}
