/**
 * Implements calls with DaRPC: protobuf messages in registered buffers, sent with two-sided verbs.
 *
 * <p>Invariant: no caller waits longer than its deadline. DaRPC itself would wait without limit. So
 * this package keeps its own registry of pending calls, and ends each with its reply, at its
 * deadline, or when its connection is lost.
 */
@NullMarked
package io.regionfs.net.rpc.darpc;

import org.jspecify.annotations.NullMarked;
