package io.regionfs.base.model;

import org.jspecify.annotations.Nullable;

/** The number of a node, given by the metadata service when it first joins; 0 is no node. */
public record NodeId(int value) {
  public static final NodeId NONE = new NodeId(0);

  // See InodeId.

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof NodeId node && node.value == value;
  }

  @Override
  public int hashCode() {
    return value;
  }

  @Override
  public String toString() {
    return Integer.toString(value);
  }
}
