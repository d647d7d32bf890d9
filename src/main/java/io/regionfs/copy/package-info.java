/**
 * Copies directory trees to and from tar files ({@code archive}), generations ({@code persist}) and
 * other directories ({@code staging}).
 *
 * <p>Invariant: this code reaches a mount only by system calls, as any program does.
 */
@NullMarked
package io.regionfs.copy;

import org.jspecify.annotations.NullMarked;
