/**
 * Finds the RDMA devices of this host in the kernel's files, and checks what a process needs to use
 * one. This is cheap and needs no native library, so it can be done before a device is chosen.
 *
 * <p>Invariant: every refusal says in one line what is wrong and what to do.
 */
@NullMarked
package io.regionfs.net.verbs.device;

import org.jspecify.annotations.NullMarked;
