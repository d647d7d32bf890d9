/**
 * How much memory this host and this process have, and which pages are behind a mapping.
 *
 * <p>Invariant: nothing here maps or frees memory on behalf of its caller.
 */
@NullMarked
package io.regionfs.base.posix.memory;

import org.jspecify.annotations.NullMarked;
