package io.regionfs.fs;

import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * What a node knows of its own lease, under which it has its locks.
 *
 * @param held whether others cannot have got its locks
 * @param lost how often it has lost the lease; changes before {@code held} is true again
 */
public record NodeLease(BooleanSupplier held, LongSupplier lost) {}
