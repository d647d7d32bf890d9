/**
 * Mounts the filesystem, and hands a mount over to the next process. libfuse 2, bound by jnr-fuse,
 * mounts ({@code FuseSession}). The threads of {@code transport} receive the kernel's requests, and
 * {@code RequestService} passes them to {@code handlers}.
 *
 * <p>Invariant: a mount serves requests from when {@link io.regionfs.fs.fuse.FuseMount#mount}
 * returns.
 */
@NullMarked
package io.regionfs.fs.fuse;

import org.jspecify.annotations.NullMarked;
