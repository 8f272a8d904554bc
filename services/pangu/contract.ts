/**
 * Pangu's public API. Paths are `pangu://<cluster>/a/b`, or `/a/b` for the client's own cluster; a directory may end with `/`.
 * Sizes and offsets are in bytes. Names are 1 to 255 bytes of UTF-8 without `/` and NUL, and not `.` or `..`.
 */
import type { Readable, Writable } from 'node:stream';
import { FeitianError } from '../base/errors.ts';
import type { DiskSpace } from './core/disk-space.ts';
import type { FileKind } from './core/states.ts';
import type { KeptSpace } from './kept-contract.ts';

export const PANGU_CODES = [
  'ENOENT', // no such file or directory; details.file if the file was removed while it was being written
  'EEXIST',
  'ENOTDIR', // a parent in the path is a file
  'EISDIR', // the path is a directory, but a file is required
  'ENOTEMPTY',
  'EINVAL', // invalid path, offset or option
  'ENAMETOOLONG',
  'EBADF', // the file is closed, or was opened in another mode, or is of another kind
  'EBUSY', // another writer has it open; details.holder
  'ESTALE', // the writer lost its lease: its session expired, and the file was closed or has another writer now; or a version differs
  'ENOSPC', // no chunk server has enough space
  'EDQUOT', // the quota of a directory above would be exceeded; details.path, .limit ('files' or 'bytes'), .max, .wanted
  'ENODATA', // no such extended attribute
  'E2BIG', // an extended attribute is too large, or all attributes of a file together
  'EIO', // no replica of a chunk could be read or written; details.chunk, details.file
] as const;
export type PanguCode = (typeof PANGU_CODES)[number];

export class PanguError extends FeitianError<PanguCode> {
  static readonly codes = PANGU_CODES;
}

export const CHUNK_BYTES_DEFAULT = 64 * 1024 * 1024;
/** Each CRC32C covers this many bytes of a chunk. */
export const BLOCK_BYTES = 64 * 1024;
export const REPLICAS_DEFAULT = 3;

/**
 * What a file is used for; set when it is created. `append`: one writer at a time appends; large writes are pipelined. Sealed chunks are immutable.
 * `log`: any number of writers append whole records at the same time; small, synced, with low latency. `random` (random-access): one writer at a time
 * writes at any offset and truncates; readers see the changes.
 */
export type { FileKind } from './core/states.ts';

export interface FileStat {
  path: string;
  /** The file's id, which survives a rename. A new file at the same path has a new id. Absent while masters run an earlier version. */
  id?: string | undefined;
  /**
   * Files with equal versions have equal bytes. It is the `digest` of the writer's `close`, until the file is opened for writing again; otherwise it
   * is made of id, lease epoch and size. Absent for a directory, a log or a file that is being written, and while masters run an earlier version.
   */
  version?: string | undefined;
  type: 'file' | 'directory';
  /** Bytes in sealed chunks; 0 for a directory. */
  size: number;
  createdAtMs: number;
  modifiedAtMs: number;
  kind: FileKind;
  /** `open` while its writer has not closed it. Directories are `closed`. */
  state: 'open' | 'closed';
  chunkBytes: number;
  /** The wanted number of replicas of each chunk. */
  replicas: number;
  /** The name of the identity that created it, or the name set with `chown`; empty if there was none. */
  owner: string;
}

/**
 * The quota of a directory and its current usage, including all subdirectories. Bytes are file sizes; replicas do not count. A log, or an open
 * random-access file, counts with the size to which its writers may extend it without asking a master: up to twice its length, or 64 KiB, and never
 * more than a quarter of the remaining quota.
 */
export interface Quota {
  path: string;
  /** Null: no limit. */
  filesMax: number | null;
  bytesMax: number | null;
  files: number;
  bytes: number;
}

export interface Usage {
  files: number;
  /** Includes the directory itself. */
  directories: number;
  logicalBytes: number;
  /** Includes all replicas. */
  storedBytes: number;
}

export type { DiskSpace };

export interface NodeSpace {
  node: string;
  rack: string;
  up: boolean;
  draining: boolean;
  freeBytes: number;
  /** The size of the disks that accept chunks. */
  totalBytes: number;
  /** The host on which the node runs; the node's own name if not configured. */
  machine: string;
  disks: DiskSpace[];
  /** Total size of the replicas on this node. */
  bytes: number;
}

export interface ChunkLocation {
  /** Offset of the chunk in its file. */
  offset: number;
  length: number;
  chunk: string;
  /** Nodes that have a replica. */
  nodes: string[];
}

export interface WriteOptions {
  /** A multiple of `BLOCK_BYTES`, up to 1 GiB. @default the setting of the nearest parent directory (`setChunkBytes`), else CHUNK_BYTES_DEFAULT */
  chunkBytes?: number;
  /**
   * Up to 16. If fewer chunk servers are available or have space, there are fewer replicas at first; the others are created as soon as possible.
   * @default REPLICAS_DEFAULT
   */
  replicas?: number;
  /** Put the first replica on this node if it has space. */
  preferNode?: string;
  /** The kind of a new file; `openLog` creates files of kind `log`. @default 'append' */
  kind?: FileKind;
  /**
   * How many replicas must have stored the bytes before a write succeeds. If fewer servers are available or have space, it fails with EIO.
   * @default 1
   */
  minReplicas?: number;
  /**
   * For a random-access file: fail with EIO instead of writing to one chunk server while two or more others are down but not yet declared dead.
   * @default false
   */
  quorum?: boolean;
  /** `false`: a power failure may lose the bytes. For temporary data that can be created again. @default true */
  sync?: boolean;
  /** Create missing parent directories. @default false */
  parents?: boolean;
}

export interface ReadOptions {
  /** Retry timeout: how long a read waits for servers that are down before it fails with EIO. A restart takes a few seconds. @default 8_000 */
  patienceMs?: number;
  /** Opens the path only if it still names this file (`FileStat.id`). Errors: ENOENT. */
  id?: string;
}

export interface CloneOptions {
  /** Create missing parent directories. @default false */
  parents?: boolean;
}

export interface GlobOptions {
  /** Also return directories that match the last segment of the pattern. `**` as the last segment still matches only files. @default false */
  directories?: boolean;
  /** Gets the path of every entry of the directories that are listed, whether it matches or not. */
  onListed?(path: string): void;
}

export interface StreamOptions {
  start?: number;
  end?: number;
  /** Continue with bytes that are appended later, like `tail -f`, even if the file is closed and opened again. @default false */
  follow?: boolean;
  /** Ends a stream with `follow` without an error. */
  signal?: AbortSignal;
}

/** An open file. Appends are sent in the background within a bounded window; `sync` and `close` wait for all of them. */
export interface PanguFile {
  readonly path: string;
  /**
   * Reads up to `length` bytes from `position`; fewer at the end of the file, none after it. Checksums are verified. If a read goes beyond the
   * known end of a file that is being written, the end is looked up again.
   */
  read(position: number, length: number): Promise<Buffer>;
  /** Appends. Resolves when the bytes are buffered for sending; the caller may then reuse the buffer. */
  write(bytes: Uint8Array): Promise<void>;
  /**
   * Writes at any offset of a random-access file. A gap between the old end and the offset reads as zeros. Resolves when all replicas have the bytes,
   * on disk unless the file was opened with `sync: false`. Readers see the bytes at once, and the new length after `flush`, `sync` or `close`.
   * Overlapping writes are applied in the order of the calls. Do not change `bytes` before the promise resolves. Errors: EBADF for other kinds.
   */
  pwrite(position: number, bytes: Uint8Array): Promise<void>;
  /** Sets the length of a random-access file; added bytes are zeros. Errors: EBADF for other kinds. */
  truncate(length: number): Promise<void>;
  /** Frees the chunks of a random-access file that lie wholly within the range; they read as zeros. The length stays. Errors: EBADF for other kinds. */
  discard(position: number, length: number): Promise<void>;
  /**
   * Resolves when all live replicas have everything written so far, possibly only in memory. Readers that open the file or look up its end from now
   * on see that data. If the data exceeds a quota, `sync` or `close` fails, and the file ends at the last successful sync.
   */
  flush(): Promise<void>;
  /** Resolves when everything written so far is on the disks of all live replicas and visible to readers. */
  sync(): Promise<void>;
  /**
   * Syncs and closes a file. Safe to call twice. `digest` is a hash of all its bytes, in up to 64 letters, digits and `._-`. It becomes the version
   * of a new append-only file, and is ignored for others. The reader of a log returns its whole length as `size`.
   */
  close(options?: { digest?: string }): Promise<FileStat>;
  /** Cancels writing and removes the file. A file that was opened with `a` is closed instead, and keeps the new bytes that were synced. */
  abort(): Promise<void>;
}

/** A writer of a file of kind `log`. A log can have any number of writers at the same time. */
export interface PanguLog {
  readonly path: string;
  /**
   * Appends a whole record of at most 1 MiB. When it resolves, the record is on the disks of all live replicas exactly once, at `offset` in the
   * file, and readers see it. Records of one writer keep the order of its calls.
   * Errors: ENOENT (the log was deleted permanently; a log in the trash can still be written), EDQUOT, ENOSPC (no space for another chunk), EIO
   * (servers were down for a minute; the record may or may not be in the log).
   */
  append(record: Uint8Array | string): Promise<{ offset: number }>;
  /** Waits for pending records. Other writers can continue. */
  close(): Promise<void>;
}

/** A directory that appears atomically with exactly these files. */
export interface Publication {
  directory: string;
  /** A file with a `version` must still have that version. It may come from the directory that is replaced, which goes to the trash without it. */
  files: { from: string; name: string; version?: string | undefined }[];
  /** Replace an existing directory. `parts`: only if it holds nothing but files named `part-NNNNN`, with or without `ending`. @default false */
  overwrite?: boolean | 'parts';
  ending?: string;
  /** Names may have subdirectories, and `parts` stands for the files of earlier trees (`isTreeVersion`). */
  isTree?: boolean;
  /** Move the directory that is replaced to the trash. @default false: it is deleted */
  useTrash?: boolean;
}

export interface PanguClient {
  readonly cluster: string;
  /**
   * `r`: read. `w`: write a new file. It replaces an existing file, but keeps its owner and attributes, when it is closed (ENOENT if its directory
   * was removed meanwhile). `wx`: write a new file, EEXIST if it exists. `a`: append to a file, which is created if it does not exist. EBUSY while
   * another writer has it open, EBADF if its kind is not `append`. `r+`: read and write at any offset of an existing random-access file. EBUSY as for
   * `a`, EBADF for other kinds.
   */
  open(path: string, mode: 'r' | 'w' | 'wx' | 'a' | 'r+', options?: WriteOptions & ReadOptions): Promise<PanguFile>;
  /** Opens a log to append records; creates it if it does not exist. Errors: EBADF (a file of another kind), EISDIR. */
  openLog(path: string, options?: WriteOptions): Promise<PanguLog>;
  /**
   * Reads bytes `start` to `end`, both inclusive as in node:fs. A caller that has processed a piece may return its memory with `recycleBytes`
   * (client.ts); this halves the cost of long streams. @default the whole file
   */
  createReadStream(path: string, range?: StreamOptions): Readable;
  createWriteStream(path: string, options?: WriteOptions & { mode?: 'w' | 'wx' | 'a' }): Writable;
  readFile(path: string): Promise<Buffer>;
  writeFile(path: string, bytes: Uint8Array | string, options?: WriteOptions & { mode?: 'w' | 'wx' }): Promise<FileStat>;
  stat(path: string): Promise<FileStat>;
  /** Entries ordered by name (bytewise), fetched page by page. With `after`, only those after that name. */
  readdir(path: string, options?: { after?: string | undefined }): AsyncIterable<FileStat>;
  mkdir(path: string, options?: { recursive?: boolean }): Promise<void>;
  /**
   * Creates `to` with the bytes of a random-access file, copy-on-write, atomically. `from` is the path of a closed file, or the handle of its writer.
   * With a handle, the clone includes the writes called before it, and later writes wait. Errors: EEXIST, EBUSY (the file is being written), EBADF
   * (another kind of file or handle), EDQUOT, EIO.
   */
  clone(from: string | PanguFile, to: string, options?: CloneOptions): Promise<FileStat>;
  /** Atomic. Replaces an existing file at `to`, or an empty directory when a directory is moved. */
  rename(from: string, to: string): Promise<void>;
  /**
   * Removes one file: moves it to `/.trash/<user>/<time>/<path>`. `rename` restores it from there until the trash is emptied. A writer that has
   * it open can continue.
   * `skipTrash` deletes the file permanently, and so does removing a file that is in the trash.
   */
  unlink(path: string, options?: { skipTrash?: boolean }): Promise<void>;
  /**
   * Removes a file or an empty directory; with `recursive`, a directory with everything below it; with `force`, it does not fail if nothing
   * exists. Moves to the trash, as `unlink` does.
   */
  rm(path: string, options?: { recursive?: boolean; force?: boolean; skipTrash?: boolean }): Promise<void>;
  chown(path: string, owner: string): Promise<void>;
  utimes(path: string, times: { modifiedAtMs: number }): Promise<void>;
  /**
   * Sets the chunk size of files that are created below a directory from now on, at any depth. The setting of a nearer directory and the writer's
   * own option take precedence. null: remove the setting. Errors: ENOTDIR.
   */
  setChunkBytes(directory: string, chunkBytes: number | null): Promise<void>;
  /** Sets the wanted number of replicas of a file's chunks. They are created or removed in the background. Errors: EISDIR. */
  setReplicas(path: string, replicas: number): Promise<void>;
  /** Extended attributes, by name. */
  attributes(path: string): Promise<Map<string, Uint8Array>>;
  /** Limits: 255 bytes per name, 4 KiB per value, 64 KiB in total. Errors: ENAMETOOLONG, E2BIG. */
  setAttribute(path: string, name: string, value: Uint8Array | string): Promise<void>;
  /** Errors: ENODATA. */
  removeAttribute(path: string, name: string): Promise<void>;
  /**
   * Limits the files and bytes in a directory; `null` removes the limit. Operations that would exceed it fail with EDQUOT: `append` of a log,
   * `pwrite` and `truncate` of a random-access file, and for other files `write`, `sync` or `close`, which report the failure of earlier writes. A
   * file that is written in mode `w` counts once it becomes visible, so its `close` can fail too; the old file then stays. A random-access file that
   * was open before the quota was set may grow for another half second; acknowledged bytes stay.
   */
  setQuota(directory: string, quota: { files?: number; bytes?: number } | null): Promise<void>;
  /** The quotas that apply to a path, its own first. */
  quotas(path: string): Promise<Quota[]>;
  /** Recounts the usage of directories with a quota, and reports where the stored numbers are wrong. */
  checkQuotas(options?: { repair?: boolean }): Promise<{ checked: number; drifted: { path: string }[] }>;
  /** Counts everything at and below a path; reads the whole subtree. */
  usage(path: string): Promise<Usage>;
  /** The used and free space of each chunk server. */
  space(): Promise<NodeSpace[]>;
  /** Undefined unless a worker has reported it lately. */
  keptSpace(): Promise<KeptSpace | undefined>;
  /**
   * Permanently deletes what has been in the trash for at least this time: of one user (the owner's name), or of all. @returns the number of
   * deleted trash directories; each has the removals of ten minutes
   */
  emptyTrash(options?: { user?: string; olderThanMs?: number }): Promise<number>;
  /** Works like `emptyTrash`, for what this client's user has removed. It needs no right on the trash. */
  emptyOwnTrash(options?: { olderThanMs?: number }): Promise<number>;
  /** Whether removed files go to the trash although a chunk server is almost full. */
  trashNeedsEmptying(): Promise<boolean>;
  /** How long removed files stay in the trash; 0: they are deleted at once. */
  trashRetentionMs(): Promise<number>;
  setTrashRetentionMs(retentionMs: number): Promise<void>;
  /**
   * Returns matching files, and directories if requested, ordered by path. `*`, `?`, `[…]`, `{a,b}` match within a segment, `**` across segments.
   * A pattern without wildcards is one path.
   */
  glob(pattern: string, options?: GlobOptions): Promise<FileStat[]>;
  locate(path: string): Promise<ChunkLocation[]>;
  /**
   * Publishes all directories in one transaction, or none. If it is called again with the same `publishId` after it succeeded, it succeeds and
   * changes nothing. `changes` are committed in the same transaction, each by the participant of that name (participant-contract.ts). They,
   * versions and `overwrite: 'parts'` need the right `admin`.
   * Errors: EEXIST (a directory exists and `overwrite` is not set), ENOENT (a source is missing), ESTALE (a source with a version is
   * missing or has another one).
   */
  publish(publishId: string, publications: Publication[], changes?: Readonly<Record<string, unknown>>): Promise<void>;
  close(): Promise<void>;
}
