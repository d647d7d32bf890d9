package io.regionfs.copy.archive;

import java.util.List;

/** A part of a file that is not a hole. */
public record Segment(long offset, long length) {
  public static long lengthOf(List<Segment> segments) {
    return segments.stream().mapToLong(Segment::length).sum();
  }
}
