/**
 * Receives the kernel's requests: with threads that read /dev/fuse, that poll it, or that wait in
 * io_uring rings. Also passes on the kernel's interrupts. Each request goes to a {@code
 * RequestHandler}.
 *
 * <p>Invariant: while requests are served, a thread always waits for the next one, so that an
 * interrupt or an unlock can arrive.
 */
@NullMarked
package io.regionfs.fs.fuse.transport;

import org.jspecify.annotations.NullMarked;
