package io.regionfs.base.model;

/**
 * A process that lends memory as files, which live as long as the process.
 *
 * @param pid of the process, not of a thread, as the node of the file's home sees it
 * @param start when the process started, in clock ticks since boot. This distinguishes it from a
 *     later process with the same number.
 */
public record ExportingProcess(int pid, long start) {}
