/** What tests of all packages share with scripts/test: how long they run, and how they time out. */
@NullMarked
package io.regionfs.testing;

import org.jspecify.annotations.NullMarked;
