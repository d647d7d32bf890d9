/** The commands and programs of the manual, run as they are printed. */
@NullMarked
package io.regionfs.manual;

import org.jspecify.annotations.NullMarked;
