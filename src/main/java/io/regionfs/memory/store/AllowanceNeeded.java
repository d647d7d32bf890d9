package io.regionfs.memory.store;

/**
 * Ends an operation that needs more memory than the region is allowed to use, so that the allowance
 * can be asked for without the region's lock. The operation is then repeated.
 */
@SuppressWarnings("serial") // never leaves this process
final class AllowanceNeeded extends RuntimeException {
  private final long bytes;

  /**
   * @param bytes that the region needs in all
   */
  AllowanceNeeded(long bytes) {
    super("an allowance of " + bytes + " bytes", null, false, false);
    this.bytes = bytes;
  }

  long bytes() {
    return bytes;
  }
}
