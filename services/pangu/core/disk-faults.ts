/**
 * Decides what an I/O error means for a disk. A disk that cannot write or sync has failed at once, because its answers cannot be trusted any
 * more. A failed read is usually a single bad sector: the chunk is lost and the disk is checked, and several such errors in a short time mean
 * that the disk has failed. Errors of the process itself, such as too many open files, do not count against a disk.
 *
 *   `none`   an error of the process, or not a fault
 *   `full`   no space: the disk takes no new chunks until there is some
 *   `read`   these bytes cannot be read
 *   `check`  possibly a fault of the disk, so check it
 *   `fail`   the disk has failed
 */
export type DiskFault = 'none' | 'full' | 'read' | 'check' | 'fail';

const FULL = ['ENOSPC', 'EDQUOT'];
/** The disk was remounted read-only after an error, or the device or mount has vanished. */
const GONE = ['EROFS', 'ENODEV', 'ENXIO', 'ESTALE', 'ENOTCONN', 'ESHUTDOWN', 'EREMOTEIO', 'ENOMEDIUM'];
const DAMAGED = ['EIO', 'EUCLEAN', 'EBADMSG', 'EFAULT'];
/** The directory has changed, for example because its mount has vanished. */
const PATH_CHANGED = ['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'ELOOP'];
const READ_SYSCALLS = ['read', 'readv', 'open', 'stat', 'access', 'scandir', 'opendir'];

export function classifyDiskError({ code = '', syscall = '' }: { code?: string; syscall?: string }): DiskFault {
  if (FULL.includes(code)) return 'full';
  if (GONE.includes(code)) return 'fail';
  if (DAMAGED.includes(code)) return READ_SYSCALLS.includes(syscall) ? 'read' : 'fail';
  return PATH_CHANGED.includes(code) ? 'check' : 'none';
}

/** READ_FAULTS_MAX failed reads within READ_FAULTS_MS mean that the disk has failed. */
const READ_FAULTS_MAX = 3;
const READ_FAULTS_MS = 10 * 60_000;

/** Counts failed reads. Invariant: all entries are younger than `READ_FAULTS_MS` at the time of the last one. */
export class ReadFaults {
  #atMs: number[] = [];

  /** @returns whether the disk has now failed */
  add(nowMs: number): boolean {
    this.#atMs = [...this.#atMs.filter((atMs) => nowMs - atMs < READ_FAULTS_MS), nowMs];
    return this.#atMs.length >= READ_FAULTS_MAX;
  }
}
