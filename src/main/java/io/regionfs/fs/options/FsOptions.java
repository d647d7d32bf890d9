package io.regionfs.fs.options;

/**
 * How a node's file system behaves.
 *
 * @param fabric what carries the bytes and why it was chosen, in one line for people; part of the
 *     value of the attribute {@code regionfs.fabric}
 * @param passThrough whether files at home here are passed through to the kernel, if it supports
 *     that
 * @param coherence when mappings are brought up to date
 * @param lifetime how long files live that are made here
 * @param accessTimes whether reading moves a file's access time
 * @param replicas on how many hosts the bytes of files are that are made here, unless their
 *     directory says something else
 * @param volumes whether a full quota is ENOSPC, and only sealed files are passed through. With
 *     passthrough, the writer's cgroup would be charged for a file's memory
 * @param twinBytes upper limit for the memory of twins, of all files together
 */
public record FsOptions(
    String fabric,
    boolean passThrough,
    Coherence coherence,
    long twinBytes,
    Lifetime lifetime,
    boolean accessTimes,
    int replicas,
    boolean volumes) {
  public static final long TWIN_BYTES = 256L << 20;

  public FsOptions(
      String fabric,
      boolean passThrough,
      Coherence coherence,
      Lifetime lifetime,
      boolean accessTimes,
      int replicas,
      boolean volumes) {
    this(fabric, passThrough, coherence, TWIN_BYTES, lifetime, accessTimes, replicas, volumes);
  }
}
