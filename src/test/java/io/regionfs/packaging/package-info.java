/** What is shipped: the launcher, the packages with their runtime, and the library. */
@NullMarked
package io.regionfs.packaging;

import org.jspecify.annotations.NullMarked;
