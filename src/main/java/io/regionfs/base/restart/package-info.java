/**
 * What the next process of a node needs to take over its mount (decision 54): {@link MountRecords}
 * and {@link TwinFile} beside the lent memory, and the {@link Watchdog}, which keeps the connection
 * to the kernel open in between.
 *
 * <p>Invariant: the process may be killed between any two instructions. A record is written before
 * the kernel hears of what it describes, and is removed only when the kernel cannot ask for it
 * again.
 */
@NullMarked
package io.regionfs.base.restart;

import org.jspecify.annotations.NullMarked;
