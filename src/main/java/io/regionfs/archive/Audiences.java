package io.regionfs.archive;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Whom the files of a generation may admit in a target. Each directory precedes its entries. */
public final class Audiences {
  private Audiences() {}

  /** A stored file can lie outside of its directory, so no directory of the target protects it. */
  public static Map<String, Audience> byName(List<ArchivedFile> files) {
    Map<String, Audience> all = new HashMap<>();
    for (ArchivedFile file : files) {
      Audience directory =
          file.name().isEmpty()
              ? Audience.EVERYBODY
              : all.getOrDefault(FileNames.parent(file.name()), Audience.NOBODY);
      all.put(file.name(), Audience.ofSource(file).through(directory));
    }
    return all;
  }

  /** For a manifest or a plan, which tells the names, attributes and checksums of all files. */
  public static Audience ofListing(List<ArchivedFile> files) {
    return byName(files).values().stream()
        .map(one -> one.who(Audience.READ))
        .reduce(Audience.EVERYBODY, Audience::and);
  }
}
