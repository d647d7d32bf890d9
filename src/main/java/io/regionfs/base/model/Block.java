package io.regionfs.base.model;

/**
 * The unit of stored formats, of messages and of reported sizes. It is the same on all hosts, and
 * divides the page of every kernel.
 */
public final class Block {
  public static final int BYTES = 4096;

  private Block() {}
}
