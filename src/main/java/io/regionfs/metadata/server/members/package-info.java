/**
 * The leader admits nodes, and ends the memberships and sessions of silent callers.
 *
 * <p>Invariant: one process at a time speaks for a node.
 */
@NullMarked
package io.regionfs.metadata.server.members;

import org.jspecify.annotations.NullMarked;
