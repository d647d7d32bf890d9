/** Real nodes, mounts and hosts for the integration tests. */
@NullMarked
package io.regionfs.testing.cluster;

import org.jspecify.annotations.NullMarked;
