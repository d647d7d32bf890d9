package io.regionfs.caching;

import io.regionfs.base.threads.Environment;
import io.regionfs.caching.copies.CachedCopies;

/** What the fetches of all files share. None of these parts knows a fetch or an open file. */
record FetchContext(CacheHost host, FetchPool pool, Peers peers, OriginFiles origins) {
  Environment environment() {
    return host.environment();
  }

  CachedCopies cached() {
    return host.cached();
  }
}
