/**
 * What commands and daemons share to administer a cluster.
 *
 * <p>Invariant: a failure reaches the user as one line that names its cause ({@code
 * CommandException}).
 */
@NullMarked
package io.regionfs.admin;

import org.jspecify.annotations.NullMarked;
