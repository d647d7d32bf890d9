/**
 * Keeps system calls correct while other hosts change the names that they use. The kernel makes
 * several requests for one system call, and its locks stop only this host.
 *
 * <p>Invariant: the kernel does not decide a system call by two answers that were never true
 * together.
 */
@NullMarked
package io.regionfs.fs.fuse.races;

import org.jspecify.annotations.NullMarked;
