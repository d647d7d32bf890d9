package io.regionfs.caching.disk;

import java.time.Instant;
import java.util.function.LongPredicate;

/**
 * Decides which pieces a new one may replace.
 *
 * @param lot the number from which the new piece's keeper follows, among any hosts
 * @param began when the piece's cache began
 * @param hostsSince since when that cache has had its present hosts
 * @param keeps whether this host is the keeper of a lot among those hosts; it does not wait
 */
public record Claim(long lot, Instant began, Instant hostsSince, LongPredicate keeps) {}
