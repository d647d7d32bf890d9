package io.regionfs.copy.persist;

import io.regionfs.copy.persist.Manifest.Entry;
import io.regionfs.copy.persist.Manifest.Tear;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Gives the files of new generations their {@link Tear}. A file that was loaded torn stays so until
 * a program changes it, or failed restarts would prune its last whole copy.
 */
final class Tears {
  private final Map<Manifest.Contents, Tear> loaded = new HashMap<>();
  private Manifest base = Manifest.NONE;

  void onLoaded(Manifest manifest) {
    manifest.torn().forEach(entry -> loaded.put(entry.contents(), entry.tear()));
  }

  /**
   * The next generation follows this one. Another process may have loaded its torn files.
   *
   * @param source the id of the directory
   */
  void continueFrom(Manifest last, String source) {
    base = last;
    boolean isOfAnotherDirectory = !last.header().source().equals(source);
    for (Entry entry : last.torn()) {
      boolean wasStoredAtRest = !entry.version().isEmpty();
      if (isOfAnotherDirectory || wasStoredAtRest) {
        loaded.put(entry.contents(), entry.tear());
      }
    }
  }

  /** For a file that was read while it changed. */
  Tear ofChanging(String name) {
    for (Entry stored : base.entries()) {
      if (stored.name().equals(name) && stored.file().isFile()) {
        return stored.tear() == null ? new Tear(base.generation()) : stored.tear();
      }
    }
    return new Tear(0);
  }

  /** For a file that did not change while it was read. Null if it is whole. */
  @Nullable Tear ofResting(Manifest.Contents contents) {
    return loaded.get(contents);
  }
}
