/**
 * The commands that examine files, and those for quotas.
 *
 * <p>Invariant: they reach the cluster only through a mount of this host.
 */
@NullMarked
package io.regionfs.cli.files;

import org.jspecify.annotations.NullMarked;
