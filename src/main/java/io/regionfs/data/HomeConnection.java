package io.regionfs.data;

import io.regionfs.rpc.RpcClient;
import io.regionfs.verbs.Connection;

/**
 * A connection to a home, with a client to call it. When the connection is closed, all slots and
 * exposures that the home gave out over it count as invalid.
 *
 * @param knowsLayouts as in {@link io.regionfs.meta.ClusterNode}
 */
record HomeConnection(Connection connection, RpcClient client, boolean knowsLayouts) {}
