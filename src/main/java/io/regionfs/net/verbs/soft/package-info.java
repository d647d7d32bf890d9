/**
 * A software RDMA device beneath the unmodified DiSNI jar.
 *
 * <p>Invariant: it allows only accesses that a NIC would allow. The host that owns the memory
 * checks them. Input from the network can end a connection, but never the process.
 */
@NullMarked
package io.regionfs.net.verbs.soft;

import org.jspecify.annotations.NullMarked;
