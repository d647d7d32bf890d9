/**
 * RegionFS on Kubernetes. {@code csi} is the driver for volumes.
 *
 * <p>This package itself has what the chart's pods ask of the Kubernetes API: drains, nodes that
 * are gone, upgrades and the uninstallation. Mounts and volumes work while the API does not answer.
 */
@NullMarked
package io.regionfs.kubernetes;

import org.jspecify.annotations.NullMarked;
