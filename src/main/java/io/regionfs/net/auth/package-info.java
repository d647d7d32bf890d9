/**
 * Proofs that both ends of a connection know the cluster's secret. They are bytes: each transport
 * carries them in its own way.
 *
 * <p>Invariant: the secret itself and keys never leave this process, and a proof is good for one
 * connection.
 */
@NullMarked
package io.regionfs.net.auth;

import org.jspecify.annotations.NullMarked;
