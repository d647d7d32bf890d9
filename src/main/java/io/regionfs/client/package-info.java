/**
 * A process as a member of a cluster, and the Java library's implementation: {@code nio} is its
 * filesystem provider, and {@code structures} has its records and heaps.
 *
 * <p>A node and a program join a cluster by the same {@link io.regionfs.client.Session}. {@link
 * io.regionfs.client.ClusterClient} is a program without a mount.
 */
@NullMarked
package io.regionfs.client;

import org.jspecify.annotations.NullMarked;
