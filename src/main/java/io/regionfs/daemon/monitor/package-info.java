/**
 * Observes a cluster: health, activity, metrics and the web page.
 *
 * <p>Invariant: nothing here changes the cluster, and no report waits without a deadline.
 */
@NullMarked
package io.regionfs.daemon.monitor;

import org.jspecify.annotations.NullMarked;
