package io.regionfs.jobs.agent;

import io.regionfs.copy.staging.StagingMessages;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** The first step of a stage-out, for tests that have a mount and no agents. */
public final class StageOutListing {
  private StageOutListing() {}

  /** A stage-out fails if there are any. */
  public static List<String> failures(Path mount, Path directory) throws IOException {
    var source = new StagingMessages.Source(directory.toString(), mount.toString(), "");
    return new TreeCopy(bytes -> {}).list(source).failures();
  }
}
