/**
 * The provider of {@code regionfs://} for {@link java.nio.file}. {@code ClusterFiles} carries out
 * what programs ask for on {@link io.regionfs.fs.FileSystem}. It resolves paths and checks
 * permissions, because no kernel does it here. The other classes translate between it and the
 * interfaces of the JDK.
 *
 * <p>Invariant: each operation has the results and exceptions of the JDK's own provider on Linux.
 */
@NullMarked
package io.regionfs.client.nio;

import org.jspecify.annotations.NullMarked;
