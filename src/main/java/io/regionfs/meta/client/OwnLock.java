package io.regionfs.meta.client;

import io.regionfs.meta.Lock;
import io.regionfs.model.InodeId;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * A lock that a program of this node holds or waits for, for display.
 *
 * @param age null if an earlier process of the node has taken it or asked for it
 */
public record OwnLock(InodeId file, Lock lock, boolean waits, @Nullable Duration age) {}
