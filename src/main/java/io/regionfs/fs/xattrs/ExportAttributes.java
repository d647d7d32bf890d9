package io.regionfs.fs.xattrs;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExportingProcess;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.UserInput;
import io.regionfs.fs.inodes.ExportedFiles;
import io.regionfs.fs.options.Lifetime;
import io.regionfs.metadata.Export;
import io.regionfs.metadata.Metadata;
import java.nio.charset.StandardCharsets;
import java.util.Locale;

/** The attributes {@code regionfs.lifetime} and {@code regionfs.exporter} of files. */
public final class ExportAttributes {
  private static final String OF_PROCESS = Lifetime.OWNER.text() + ":";

  private final Metadata metadata;
  private final NodeId self;
  private final ExportedFiles exporters;

  public ExportAttributes(Metadata metadata, NodeId self, ExportedFiles exporters) {
    this.metadata = metadata;
    this.self = self;
    this.exporters = exporters;
  }

  /** {@code file} or {@code owner}. */
  byte[] lifetime(InodeId inode) {
    requireFile(inode);
    Lifetime lifetime = metadata.export(inode) == null ? Lifetime.FILE : Lifetime.OWNER;
    return lifetime.text().getBytes(StandardCharsets.UTF_8);
  }

  /** The host's name and the process id. ENODATA if the file lives until it is unlinked. */
  byte[] exporter(InodeId inode) {
    requireFile(inode);
    Export export = metadata.export(inode);
    if (export == null) {
      throw new FsException(Errno.ENODATA, "it lives until it is unlinked");
    }
    String text = metadata.node(export.home()).name() + " " + export.exporter().pid();
    return text.getBytes(StandardCharsets.UTF_8);
  }

  /**
   * Sets how long a file lives:
   *
   * <ul>
   *   <li>{@code file}: until it is unlinked;
   *   <li>{@code owner}: as long as a process that has it open for writing, if possible the
   *       caller's;
   *   <li>{@code owner:PID}: as long as this process.
   * </ul>
   *
   * <p>EINVAL for another value, or if no process has the file open for writing. ESRCH if there is
   * no such process. EOPNOTSUPP on a host that is not the file's home.
   */
  void setLifetime(InodeId inode, byte[] value, Caller caller) {
    if (!requireFile(inode).home().equals(self)) {
      throw new FsException(Errno.EOPNOTSUPP, "only at its home: its processes export it");
    }
    String text =
        UserInput.strip(new String(value, StandardCharsets.UTF_8)).toLowerCase(Locale.ROOT);
    if (text.equals(Lifetime.FILE.text())) {
      metadata.setExporter(inode, null);
      exporters.unwatch(inode);
      return;
    }
    ExportingProcess exporter;
    if (text.equals(Lifetime.OWNER.text())) {
      exporter = exporters.ownerOf(inode, caller.pid());
    } else if (text.startsWith(OF_PROCESS)) {
      exporter = ExportedFiles.of(pid(text.substring(OF_PROCESS.length())));
    } else {
      throw new FsException(Errno.EINVAL, "lifetime '" + text + "': file, owner or owner:PID");
    }
    metadata.setExporter(inode, exporter);
    exporters.watch(inode, exporter);
  }

  private static int pid(String text) {
    try {
      return Integer.parseInt(UserInput.strip(text));
    } catch (NumberFormatException e) {
      throw new FsException(Errno.EINVAL, "'" + text + "' is no process id", e);
    }
  }

  private Attributes requireFile(InodeId inode) {
    Attributes attributes = metadata.attributes(inode);
    if (attributes.type() != FileType.FILE) {
      throw new FsException(Errno.ENODATA, "only a file has a lifetime");
    }
    return attributes;
  }
}
