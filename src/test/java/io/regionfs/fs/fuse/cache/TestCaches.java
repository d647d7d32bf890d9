package io.regionfs.fs.fuse.cache;

import io.regionfs.fs.FileSystem;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.transport.RequestGate;
import java.util.function.LongSupplier;

/** Makes caches without a request loop. */
public final class TestCaches {
  private TestCaches() {}

  public static KernelCaches of(FileSystem fileSystem, FuseChannel channel, LongSupplier clock) {
    return new KernelCaches(
        fileSystem, channel, new RequestGate(), 1, clock, () -> {}, () -> () -> true);
  }
}
