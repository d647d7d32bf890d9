package io.regionfs.fs;

import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * What a node knows of its own lease, under which it has its locks.
 *
 * @param held whether others cannot have got its locks
 * @param lost how often it has lost the lease; changes before {@code held} is true again
 * @param lostBeforeJoin the same, but it changes only when the node has joined again
 */
public record NodeLease(BooleanSupplier held, LongSupplier lost, LongSupplier lostBeforeJoin) {}
