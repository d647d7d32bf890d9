package io.regionfs.metadata;

import io.regionfs.base.model.ExportingProcess;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;

/**
 * A file that ends when a process of its home ends.
 *
 * @param ended whether the process, or its node, has ended
 */
public record Export(InodeId inode, NodeId home, ExportingProcess exporter, boolean ended) {}
