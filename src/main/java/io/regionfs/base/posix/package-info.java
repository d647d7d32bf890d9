/**
 * System calls and raw memory: libc through jnr-ffi, loads and stores at addresses.
 *
 * <p>Invariant: an address or descriptor belongs to the caller that got it.
 */
@NullMarked
package io.regionfs.base.posix;

import org.jspecify.annotations.NullMarked;
