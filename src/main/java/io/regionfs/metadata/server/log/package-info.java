/**
 * What the service needs of a replicated log. {@code raft} implements it.
 *
 * <p>Invariant: a command whose proposal has completed with a reply is never undone.
 */
@NullMarked
package io.regionfs.metadata.server.log;

import org.jspecify.annotations.NullMarked;
