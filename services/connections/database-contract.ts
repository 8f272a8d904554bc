/** What a container does with an outside database. All methods throw a ConnectionError whose message has no password. */
import type { DuckDBConnection } from '@duckdb/node-api';
import type { LooseColumn } from './keys-contract.ts';
import type { MirrorSession } from './mirror-contract.ts';

export type DatabaseKind = 'postgres' | 'mysql';

/** Has either a `table`, such as `orders` or `eu.orders`, or a `query`. */
export interface DatabaseSource {
  table?: string | undefined;
  query?: string | undefined;
  /** The column of timestamps that a cursor follows. */
  since?: string | undefined;
  /** How far before the cursor reading begins. @default the driver decides */
  overlapMs?: number | undefined;
}

/** A DuckDB, and the local directory that it may use. */
export interface Workspace {
  connection: DuckDBConnection;
  directory: string;
}

/** One consistent read. It is plain JSON, and valid while the session that began it is open. Each driver adds its own fields. */
export interface Snapshot {
  /** With `since`: where the next run begins. */
  cursor?: string | undefined;
  /** Rows before the given cursor are left out. */
  isIncremental: boolean;
  looseColumns?: LooseColumn[] | undefined;
  /** With `since`: the queries of the views that it reads. */
  views?: string[] | undefined;
  /** With `since`: the stored functions that it may call, and that may read other rows. */
  functions?: string[] | undefined;
  /** Sentences for the user, such as that an overlap is used. `read` may add some. */
  notes: string[];
  /** Those of the `notes` that say why a result may be wrong. */
  warnings?: string[] | undefined;
}

export interface Part {
  index: number;
  count: number;
}

export interface ExportedCursor {
  name: string;
  /** The run whose export has brought the earlier rows. Absent if this run has read everything. */
  movedBy?: string | undefined;
}

export interface DatabaseExport {
  table: string;
  /** Rows are merged by `key`, or appended. Otherwise they replace all rows. */
  key?: string[] | undefined;
  append?: true | undefined;
  addsColumns?: true | undefined;
  /** The rows are only recent changes, so a table that lacks the earlier rows is refused. */
  isIncremental: boolean;
  /** All rows were read again, because a target had lost some. */
  isReread?: boolean;
  /** The cursors of the tasks that the rows come from. */
  cursors?: ExportedCursor[] | undefined;
  /** Names the job and task, and for a merge or append also the period of its rows. */
  scope: string;
  /** For an append: the scopes whose rows it corrects. It can't remove those, so it is refused while they are there. */
  supersedes?: string[] | undefined;
  /** The columns of the key for which the source takes several spellings as one. */
  looseColumns?: LooseColumn[] | undefined;
  /** The run that has published the rows, and when. A retry has the same. */
  publication: { runId: string; atMs: number };
}

export interface ExportedRows {
  target: DatabaseExport;
  /** A DuckDB relation, or undefined if there are neither rows nor known columns. */
  rows: string | undefined;
}

export interface ExportResult {
  /** The rows that this publication has written, now or in an earlier attempt. */
  rows: number;
  notes: string[];
  /** Those of the `notes` that say why a result may be wrong. */
  warnings?: string[] | undefined;
}

/** Exactly one connection to the server, which is never opened again. */
export interface DatabaseSession {
  /** A hash of the server's address and the database's name. */
  databaseId: string;
  /** Says which rows the login may not see. */
  warnings(): Promise<string[]>;
  /** The size of a source that several sessions can read in parts, and otherwise 0. */
  divisibleBytes(source: DatabaseSource): Promise<number>;
  begin(source: DatabaseSource, cursor: string | undefined): Promise<Snapshot>;
  /** Enters the snapshot of another session, which may end once this has resolved. */
  join(snapshot: Snapshot): Promise<void>;
  /** Streams one part. `use` gets a DuckDB query that it may describe, and must run exactly once. Rejects unless that has seen all rows. */
  read(snapshot: Snapshot, part: Part, workspace: Workspace, use: (query: string) => Promise<unknown>): Promise<void>;
  mirror: MirrorSession;
  /**
   * Changes nothing, and refuses what `writeAll` would refuse, except for the violations of constraints.
   * @returns for each table that needs all rows instead of the recent changes, what has happened to it
   */
  checkAll(exports: readonly ExportedRows[], workspace: Workspace): Promise<(string | undefined)[]>;
  /** Writes the tables in this order, in one transaction. */
  writeAll(exports: readonly ExportedRows[], workspace: Workspace): Promise<ExportResult[]>;
  /** Ends running work too. Resolves when the server has closed its side, and never rejects. */
  close(): Promise<void>;
}

/** Called with what is being locked, and without it when that is over. */
export type OnLocking = (subject: string | undefined) => void;

/** `ca`: the certificates of the cluster's authorities, which are trusted beside the public ones. */
export type Connect = (url: string, options: { ca?: string | undefined; onLocking?: OnLocking }) => Promise<DatabaseSession>;
