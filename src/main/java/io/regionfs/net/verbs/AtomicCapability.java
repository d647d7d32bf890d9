package io.regionfs.net.verbs;

/**
 * With which other accesses a device's atomic operations are atomic. Source: ibv_query_device(3),
 * {@code atomic_cap}.
 */
public enum AtomicCapability {
  /** The device has no atomic operations, as on iWARP. {@link Batch} refuses them. */
  NONE,
  /**
   * With atomic operations of the same device only. The host that owns the memory must not change
   * these words with its processor.
   */
  DEVICE,
  /** With accesses of the processor too. */
  GLOBAL
}
