/**
 * Administers a cluster: the protocol between commands and running nodes ({@code ControlCommand}),
 * and the work that is built on it, such as drain and balance.
 *
 * <p>Invariant: a failure reaches the user as one line that names its cause ({@code
 * CommandException}).
 */
@NullMarked
package io.regionfs.daemon.admin;

import org.jspecify.annotations.NullMarked;
