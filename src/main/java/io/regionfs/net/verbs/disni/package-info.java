/**
 * The only implementation of the fabric, on DiSNI's verbs. It serves RDMA devices and the software
 * device. They differ in {@code SendQueue}, {@code CompletionQueue} and their limits.
 *
 * <p>Invariant: DiSNI's types stay inside. Every completion reaches the batch that posted it;
 * otherwise the connection ends and all its batches fail.
 */
@NullMarked
package io.regionfs.net.verbs.disni;

import org.jspecify.annotations.NullMarked;
