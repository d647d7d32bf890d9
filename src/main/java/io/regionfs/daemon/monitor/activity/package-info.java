/**
 * What nodes do now and did in the last hour: each node keeps it of itself ({@code NodeActivity}),
 * and any process of the cluster can ask all of them ({@code ClusterActivity}).
 *
 * <p>Invariant: asking never waits longer than its deadline, whatever state the other hosts are in.
 */
@NullMarked
package io.regionfs.daemon.monitor.activity;

import org.jspecify.annotations.NullMarked;
