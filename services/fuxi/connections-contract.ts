/** The built-in tasks that use a connection, and the cursors of tasks that read only what is new. */

import type { DatabaseExport, DatabaseSource } from '../connections/database-contract.ts';
import type { TableFormat } from '../datasets/contract.ts';
import type { CursorCode, CursorStart, CursorTarget } from './cursors-contract.ts';
import { savedDirectory } from './files-contract.ts';
import type { MirrorProgram, TableChoice } from './mirror-contract.ts';

export { connectionName, connectionReference } from '../connections/contract.ts';
export { KEPT_ROWS_ADVICE, type KeyColumn } from '../connections/keys-contract.ts';

/** Connects, and reports the size of `source` if there is one. */
export interface ProbeProgram {
  kind: 'probe';
  connection: string;
  source?: DatabaseSource;
  /** It reports the catalogue of these tables instead. */
  mirror?: TableChoice;
  /** It reports the work of a mirror of these tables, in bytes. */
  measures?: TableChoice;
}

/** Reads a database. The instances of a gang share one snapshot. */
export interface ExtractProgram {
  kind: 'extract';
  connection: string;
  source: DatabaseSource;
}

export type Publication = DatabaseExport['publication'];

export type ExportedTable = Pick<DatabaseExport, 'table' | 'key' | 'append' | 'addsColumns'>;

export interface ExportedObjects {
  prefix: string;
  format: TableFormat;
}

/** Writes the table `input` to a database or bucket. The workflow adds `targets` for a database, and `run` for a bucket. */
export interface ExportProgram {
  kind: 'export';
  connection: string;
  to: ExportedTable | ExportedObjects;
  run?: Pick<DatabaseExport, 'scope' | 'publication' | 'isIncremental'>;
  /** All tables of one transaction. Their rows are the inputs that `exportPortOf` names. */
  targets?: DatabaseExport[];
  /** Only checks the destinations. */
  isDryRun?: true;
}

export type ExportTarget = { kind: 'database'; to: ExportedTable } | { kind: 'bucket'; to: ExportedObjects };

/** Payloads and hashes have `to` without a `kind`. */
export const exportTargetOf = ({ to }: Pick<ExportProgram, 'to'>): ExportTarget =>
  'table' in to ? { kind: 'database', to } : { kind: 'bucket', to };

export const exportPortOf = (position: number): string => (position === 0 ? 'input' : `input${position}`);

export type ConnectionProgram = ProbeProgram | ExtractProgram | ExportProgram | MirrorProgram;

/** The key of the connection's URL among the secrets of these tasks. */
export const URL_SECRET = 'URL';

export const CURSOR_BYTES_MAX = 64 << 10;

/** A cursor in a run's private directory, which keeps it out of the history. `version` is that of the stored cursor which the run began with. */
export interface CursorFile {
  version?: string | undefined;
  value?: string | undefined;
  /** Absent if an older worker has planned the task. */
  start?: CursorStart | undefined;
}

/** @param attempt the one that has written it, or `given` for the cursor that attempts begin with */
export const cursorPath = (runId: string, task: string, attempt: number | 'given'): string =>
  `${savedDirectory(runId, task)}/cursor.${attempt}`;

export interface TaskCursor {
  /** Identifies the job, the task and the destinations of its rows. */
  name: string;
  /** The SQL tables among these. */
  tables: string[];
  /** Absent if an older workflow has linked the job. */
  targets?: CursorTarget[] | undefined;
  /** Rows that are read again would be there twice. */
  isAppended: boolean;
  /** The cursor moves only when the exports have succeeded. */
  isExported: boolean;
}

/** One entry for the participant `cursors` of Pangu's `publish`. Without a `value`, the cursor stays where the run began. */
export interface CursorChange extends TaskCursor, CursorFile {
  task: string;
  nextVersion: string;
  code?: CursorCode | undefined;
}

/** A smaller part is read in about the time that a gang takes to start. */
export const READER_BYTES_MIN = 64 << 20;

export const sizeTaskOf = (extract: string): string => `${extract}.size`;
