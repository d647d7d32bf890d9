package io.regionfs.memory.store.keys;

/**
 * Asks for the keys of a range.
 *
 * @param neededFrom with {@code neededTo}, the part that is transferred now. It is empty if the
 *     caller is of a release that knows neither {@link KeyRounds} nor loans
 * @param loan that the same transfer has got already; 0: none
 */
public record KeyRequest(
    long from, long to, Wanted wanted, long neededFrom, long neededTo, long loan) {
  /** For a transfer of the whole range. */
  public KeyRequest(long from, long to, Wanted wanted) {
    this(from, to, wanted, from, to, 0);
  }

  public boolean followsRounds() {
    return neededFrom < neededTo;
  }

  public KeyRequest extendedTo(long end) {
    return new KeyRequest(from, Math.max(to, end), wanted, neededFrom, neededTo, loan);
  }

  public KeyRequest endingBy(long end) {
    return new KeyRequest(
        from, Math.min(to, end), wanted, neededFrom, Math.min(neededTo, end), loan);
  }
}
