package io.regionfs.fs.fuse;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.FileSystem;
import java.io.IOException;
import java.nio.file.Path;

/** Mounts that no other process takes over. */
final class TestMounts {
  private TestMounts() {}

  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // the caller closes it
  static FuseMount mount(Path directory, FileSystem fileSystem, FuseOptions options)
      throws IOException {
    MountRecords records = MountRecords.inMemory(SystemEnvironment.ofProcess());
    try {
      FuseMount mount = FuseMount.mount(directory, fileSystem, options, records, false);
      var _ = mount.ended().thenRun(records::close);
      return mount;
    } catch (IOException e) {
      records.close();
      throw e;
    }
  }
}
