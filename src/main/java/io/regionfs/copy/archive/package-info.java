/**
 * The parts that all copies of trees share: the walk, a directory as source and as sink, and the
 * rules for permissions. It also saves a directory to a tar archive, and loads it from there.
 *
 * <p>The format is that of GNU tar with {@code --format=posix --sparse --xattrs --acls}. This has
 * its own reader and writer because the common libraries take the values of extended attributes for
 * text and write no sparse files.
 *
 * <p>Invariant: nothing is written outside of the sink's directory, whatever a source says.
 */
@NullMarked
package io.regionfs.copy.archive;

import org.jspecify.annotations.NullMarked;
