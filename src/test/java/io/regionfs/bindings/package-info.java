/** Tests of regionfs.h, the Python module and the commands that use the same calls. */
@NullMarked
package io.regionfs.bindings;

import org.jspecify.annotations.NullMarked;
