package io.regionfs.caching.copies;

/**
 * The cached copies of a host, and counts since its node started.
 *
 * @param bytes of the pieces that are present or being fetched
 * @param heldBytes those of them that cannot be given up now, and so count as used
 * @param hits opens of sealed files that found a whole copy here
 * @param misses opens that had to get bytes from elsewhere
 * @param evictions copies that were given up, wholly or in part, for lack of memory
 * @param peerBytes read from the cached copies of other hosts
 * @param sourceBytes read from where the files are kept
 */
public record CacheStatus(
    long files,
    long bytes,
    long heldBytes,
    long hits,
    long misses,
    long evictions,
    long peerBytes,
    long sourceBytes) {}
