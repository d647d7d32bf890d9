/**
 * Proofs in the private data of RDMA connection requests, for calls and for memory alike.
 *
 * <p>Invariant: a server makes a queue pair and buffers only after the client has proved itself.
 */
@NullMarked
package io.regionfs.net.auth.cm;

import org.jspecify.annotations.NullMarked;
