/**
 * Calls between processes: a request, a reply and a deadline.
 *
 * <p>Invariant: every call ends with its reply or with an {@link io.regionfs.net.rpc.RpcException},
 * which says whether the request may have been carried out.
 */
@NullMarked
package io.regionfs.net.rpc;

import org.jspecify.annotations.NullMarked;
