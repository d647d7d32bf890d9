package io.regionfs.meta;

import io.regionfs.proto.FileLayout;
import java.util.List;
import java.util.stream.Stream;

/** Reads a {@link FileLayout}. */
public final class FileLayouts {
  private FileLayouts() {}

  /** The numbers of all nodes that should have bytes of the file, the home first. */
  public static List<Integer> nodes(FileLayout layout) {
    return layout.getStripeHostsCount() > 0
        ? layout.getStripeHostsList()
        : Stream.concat(Stream.of(layout.getHome()), layout.getCopiesList().stream()).toList();
  }
}
