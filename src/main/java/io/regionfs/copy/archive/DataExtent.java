package io.regionfs.copy.archive;

import java.util.List;

/** A part of a file that is not a hole. */
public record DataExtent(long offset, long length) {
  public static long lengthOf(List<DataExtent> extents) {
    return extents.stream().mapToLong(DataExtent::length).sum();
  }
}
