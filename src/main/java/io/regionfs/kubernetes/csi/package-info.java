/**
 * The driver of the Container Storage Interface. It keeps no state outside the filesystem, follows
 * no symlink there, and deletes only directories that carry its mark.
 */
@NullMarked
package io.regionfs.kubernetes.csi;

import org.jspecify.annotations.NullMarked;
