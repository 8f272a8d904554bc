/**
 * A *copy* is a SQL table that a mirror keeps equal to a table of an outside database. Containers find what has changed and write the new files
 * (tasks/update-copy.ts), the worker lists these in a manifest (loads/mirrors.ts), and the job's publication commits that (loads/commit-changes.ts).
 */
import type { FileRanges, TableColumn } from './core/table-columns.ts';
import { catalogueName, isSystemSchema, jobTableName, splitTableName } from './core/table-name.ts';

export const copyNameOf = (schema: string, table: string): string => catalogueName(`${schema}.${table.toLowerCase()}`);
/** Stands for the copies of a mirror where only its document is known. */
export const allCopiesIn = (schema: string): string => copyNameOf(schema, '*');
export const schemaOfTable = (table: string): string => splitTableName(jobTableName(table)).schema;
export const isUserSchema = (schema: string): boolean => !isSystemSchema(schema);

/** It is stored with the table, and says that one of its versions equals the source as of one snapshot. */
export interface CopyState {
  /** A renamed copy is an ordinary table. */
  name: string;
  /** The job with its quota group and parameters. */
  job: string;
  source: { group: string; connection: string; schema: string; name: string };
  /** A compaction and an undo move it along. After any other change, the copy counts as edited. */
  version: number;
  /** The last run that has compared it, and the last that has changed its rows. */
  runId: string;
  changedBy: string;
  /** When the snapshot of `runId` was taken, or a little earlier. Absent if the source is a replica whose lag is unknown. */
  snapshotAtMs?: number | undefined;
  /** As the snapshot had them (services/connections/mirror-contract.ts). */
  identity: string;
  settings?: string | undefined;
  excepted: { name: string; position: number }[];
  server: string;
  oldest?: string | undefined;
  bytes: number;
  /** The columns whose type a value has decided (services/connections/mirror-contract.ts). Its readers repeat the sentences. */
  oddColumns?: { name: string; type: string; sentence: string }[];
}

export interface CopyFile {
  path: string;
  size: number;
  rows: number;
  partition: (string | null)[];
  ranges: FileRanges | null;
}

/** A copy as a run finds it. Its files lack their statistics. */
export interface Copy {
  state: CopyState;
  isEdited: boolean;
  /** Its ETag, which changes with everything but a compaction. */
  stamp: string;
  columns: TableColumn[];
  pastColumns: TableColumn[];
  files: CopyFile[];
}

export interface SchemaContents {
  copies: Copy[];
  /** The names of the other tables and views. */
  others: string[];
  /** Both are always true. The readers on nodes of 0.5.0 ask for them. */
  mayWriteVectors: boolean;
  allowsPortable?: boolean;
}

export interface FileChanges {
  add: CopyFile[];
  /** `all` also allows other columns. */
  remove: string[] | 'all';
  addedRows: number;
  removedRows: number;
}

/** What a run does to one copy. */
export interface CopyChange extends FileChanges {
  state: Omit<CopyState, 'version'>;
  /** The ETag of the copy that it is for. Absent for a new one. */
  base?: string | undefined;
  columns: TableColumn[];
  comment: string | null;
}

export const changesRows = ({ add, remove }: FileChanges): boolean => remove === 'all' || add.length + remove.length > 0;

export interface MirrorChanges {
  owner: string;
  changes: CopyChange[];
}

/** What jobs need of copies in the worker. */
export interface Mirrors {
  readSchema(schema: string): Promise<SchemaContents>;
  /** The states of a schema's copies. Those that are staged in `directories` count in place of the published ones. */
  readStates(schema: string, directories?: readonly string[]): Promise<CopyChange['state'][]>;
  /** The published states of those of these tables that have `oddColumns`. */
  readOddStates(tables: readonly string[]): Promise<CopyState[]>;
  /** Writes the manifest to `directory`, for `SqlTables.change` and `resolve`. @returns the name of a copy that has changed meanwhile, if any */
  stage(mirror: MirrorChanges, directory: string): Promise<string | undefined>;
}
