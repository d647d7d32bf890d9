/**
 * Reaches a cluster from a process. A node and a program join it by the same {@link
 * io.regionfs.client.Session}. {@link io.regionfs.client.ClusterClient} is a program without a
 * mount.
 */
@NullMarked
package io.regionfs.client;

import org.jspecify.annotations.NullMarked;
