/**
 * The network: one-sided transfers ({@code verbs}), RPCs ({@code rpc}), authentication and TLS
 * ({@code auth}), and the client for object stores ({@code s3}).
 *
 * <p>Invariant: nothing here uses a package of the filesystem.
 */
@NullMarked
package io.regionfs.net;

import org.jspecify.annotations.NullMarked;
