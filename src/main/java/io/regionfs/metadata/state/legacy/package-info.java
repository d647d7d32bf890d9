/**
 * Replays what only the logs, snapshots and journals of releases before 0.9.0 have.
 *
 * <p>Invariant: an old entry keeps its outcome, down to the text of a refusal, because replies are
 * a part of the fingerprint. A state that has met no such entry never enters this package.
 */
@NullMarked
package io.regionfs.metadata.state.legacy;

import org.jspecify.annotations.NullMarked;
