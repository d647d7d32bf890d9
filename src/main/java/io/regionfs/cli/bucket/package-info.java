/** The options that all commands with a bucket share. None of them takes a secret. */
@NullMarked
package io.regionfs.cli.bucket;

import org.jspecify.annotations.NullMarked;
