/**
 * Answers the calls of other hosts for the memory that this host lends.
 *
 * <p>Invariant: a repeated call changes a region only once, and a malformed call is refused.
 */
@NullMarked
package io.regionfs.memory.server;

import org.jspecify.annotations.NullMarked;
