import { z } from 'zod';
import { type Problem, schemaProblems } from '../base/problems.ts';

/**
 * Public types of backups: the input, queries and result of the workflow `clusterBackup`, and the interface of the store.
 *
 * A *set* is one backup of a whole cluster, and has several *parts*. Temporal and Postgres are saved at the same point in time. A copy of Postgres
 * older than Temporal's would lack effects of work that Temporal considers done. In a newer one, completed work might have deleted data that a
 * restored workflow still needs. Then come Nuwa, the configuration, and the chunks that Postgres references. Activities that were running at the
 * snapshot are repeated after a restore; they are idempotent.
 */
export const BACKUP_WORKFLOW = 'clusterBackup';
/** Workflow id of a backup that a user starts. It is fixed, so that a second request joins the running backup. */
export const BACKUP_ID = 'cluster-backup';
/** Id of the Temporal Schedule that `feitian backup --every` creates. */
export const BACKUP_SCHEDULE_ID = 'cluster-backup';

/** A set contains the workflow that writes it, so that workflow resumes in a cluster restored from the set. There it fails with this type. */
export const RESTORED = 'Restored';

/** Failure type for problems that an operator can fix while the backup waits, such as a full disk. */
export const FIXABLE = 'Mendable';

/** The only argument of `clusterBackup`. */
export const backupSchema = z.strictObject({
  /** A directory that the worker can write to, as an absolute path or a `file://` URL; or object storage, such as `s3://bucket/prefix`. */
  to: z.string().regex(/^(\/|file:\/\/\/|s3:\/\/)/, 'must be an absolute path, a file:// URL or an s3:// URL'),
  /** Whether to save the contents of files in Pangu. Without them, a restored cluster lists the files but can't read them. */
  files: z.boolean().default(true),
  /** Number of sets to keep. Older ones are deleted. @default all */
  keep: z.int().min(1).max(100_000).optional(),
  /** Rate limit for copying chunks. @default no limit */
  bytesPerSecond: z.int().min(1).max(Number.MAX_SAFE_INTEGER).optional(),
  /** Use the store even though it has backups of another cluster, which no longer exists. The store then belongs to this cluster. */
  takeOver: z.boolean().default(false),
  user: z.string().min(1).max(100).default('default'),
});
export type BackupDocument = z.input<typeof backupSchema>;
export type Backup = z.output<typeof backupSchema>;

export function parseBackup(document: unknown): { ok: true; backup: Backup } | { ok: false; problems: Problem[] } {
  const parsed = backupSchema.safeParse(document);
  return parsed.success ? { ok: true, backup: parsed.data } : { ok: false, problems: schemaProblems(parsed.error) };
}

/** The parts that each step saves, in this order. Chunks of files are saved last. */
export const SAVE_STEPS = { databases: ['temporal', 'postgres'], nuwa: ['nuwa'], configuration: ['configuration'] } as const;
export type SaveStep = keyof typeof SAVE_STEPS;
export type BackupPart = (typeof SAVE_STEPS)[SaveStep][number] | 'files';

/** `incomplete`: everything is saved except chunks that no server can read. */
export const BACKUP_PHASES = ['saving', 'paused', 'done', 'incomplete', 'failed', 'cancelled'] as const;
export type BackupPhase = (typeof BACKUP_PHASES)[number];

export interface SavedPart {
  bytes: number;
  /** For example `22 tables, 1,500 rows`, or why the part was left out. */
  summary: string;
}

/** Answer of the query `progress`. */
export interface BackupProgress {
  phase: BackupPhase;
  set: string;
  /** The parts that are saved. `files` is updated while chunks are copied. */
  parts: Partial<Record<BackupPart, SavedPart>>;
  chunksLeft: number;
  /** Absent: no limit. */
  bytesPerSecond?: number;
  /** The reason for the outcome, or what a running backup waits for. */
  message: string;
  startedAtMs: number;
  finishedAtMs?: number;
}

export interface BackupResult {
  /** `restored`: this cluster was restored from the set that the workflow was writing. The set is complete. */
  outcome: 'done' | 'incomplete' | 'restored';
  set: string;
  /** Bytes that this backup added to the store. */
  bytes: number;
  /** Chunks that no server could read. */
  missing: number;
  /** Older sets that were deleted. */
  removed: string[];
}

export interface ChunksStep {
  /** Position in the list of chunks. The next step starts there. */
  position: number;
  /** Chunks that are now in the backup, including those that were there before. */
  chunks: number;
  /** Bytes written by this step. */
  bytes: number;
  /** Number of chunks that no server can read, and the reason for the first one. */
  missing: number;
  reason?: string;
  chunksLeft: number;
  done: boolean;
}

/** A simple object store: a directory (directory-store.ts) or S3 (s3-store.ts). Files have names like paths and are written as a whole. */
export interface BackupStore {
  /** The path or URL of the store, for messages. */
  readonly location: string;
  /** Stores a file. It becomes visible only when it is complete, and replaces an existing file with the same name. */
  put(name: string, content: AsyncIterable<Uint8Array>): Promise<void>;
  /** Reads a file, from byte `start` (default 0). Errors: NotStored. */
  get(name: string, start?: number): AsyncIterable<Uint8Array>;
  has(name: string): Promise<boolean>;
  /** Lists files whose names start with `prefix`, which must be empty or end with a slash. The order is undefined. */
  list(prefix: string): AsyncIterable<ListedFile>;
  /** Deletes a file. Does nothing if it does not exist. */
  remove(name: string): Promise<void>;
  /** Deletes the remains of writes that were interrupted long ago. */
  clearAbandoned(nowMs: number): Promise<void>;
}

export interface ListedFile {
  name: string;
  bytes: number;
}
