/**
 * What all other packages build on: values ({@code model}), system calls ({@code posix}), threads
 * and time ({@code threads}), and the state that a node's next process needs ({@code restart}).
 *
 * <p>Invariant: nothing here uses another top-level package.
 */
@NullMarked
package io.regionfs.base;

import org.jspecify.annotations.NullMarked;
