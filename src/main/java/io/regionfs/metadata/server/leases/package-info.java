/**
 * The leader grants and recalls the leases under which nodes cache inodes.
 *
 * <p>Invariant: once anybody has seen a change, no cache shows the state before it.
 */
@NullMarked
package io.regionfs.metadata.server.leases;

import org.jspecify.annotations.NullMarked;
