package io.regionfs.metadata.client;

import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.Lock;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * A lock that a program of this node holds or waits for, for display.
 *
 * @param age null if an earlier process of the node has taken it or asked for it
 */
public record OwnLock(InodeId file, Lock lock, boolean waits, @Nullable Duration age) {}
