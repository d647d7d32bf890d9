/**
 * The client of the metadata service: it finds the leader, sends commands and queries, caches the
 * answers, renews the node's lease and answers recalls.
 *
 * <p>Invariant: the client repeats a command with an unknown outcome under the same number, until
 * it knows the outcome.
 */
@NullMarked
package io.regionfs.metadata.client;

import org.jspecify.annotations.NullMarked;
