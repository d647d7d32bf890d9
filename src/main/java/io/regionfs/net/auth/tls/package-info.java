/**
 * TLS 1.3 between hosts that know the cluster's secret.
 *
 * <p>Invariant: no handshake succeeds unless both ends have the private key of a certificate that
 * was made with an accepted secret.
 */
@NullMarked
package io.regionfs.net.auth.tls;

import org.jspecify.annotations.NullMarked;
