/**
 * Implements calls within one process, for a node that runs the metadata service itself, and for
 * tests.
 *
 * <p>Invariant: both sides exchange immutable protobuf messages, so they share no state.
 */
@NullMarked
package io.regionfs.net.rpc.local;

import org.jspecify.annotations.NullMarked;
