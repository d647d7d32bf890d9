/**
 * Fetches sealed files into cached replicas: {@link PieceAdmission} asks for room, and {@link
 * Fetch} brings the pieces from their {@link PieceSource}s.
 *
 * <p>Invariant: a cached replica is no part of a layout, and nothing that hosts know of each
 * other's replicas has to be right. A host reads a range of a peer's replica only after the peer
 * has confirmed that range for that replica's number, and the peer exposes only pieces that it has.
 * Any failure leads to the next peer, and at last to the file's own hosts.
 */
@NullMarked
package io.regionfs.cache;

import org.jspecify.annotations.NullMarked;
