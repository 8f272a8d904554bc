/** What a container does with an outside database. All methods throw a ConnectionError whose message has no password. */
import type { DuckDBConnection } from '@duckdb/node-api';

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
  /** Sentences for the user, such as that an overlap is used. */
  notes: string[];
  /** Those of the `notes` that say why a result may be wrong. */
  warnings?: string[] | undefined;
}

export interface Part {
  index: number;
  count: number;
}

export interface DatabaseExport {
  table: string;
  /** Rows are merged by `key`, or appended. Otherwise they replace all rows. */
  key?: string[] | undefined;
  append?: true | undefined;
  addsColumns?: true | undefined;
  /** The rows are only recent changes, so a missing table is refused. */
  isIncremental: boolean;
  /** Names the job and task, and for a merge or append also the period of its rows. */
  scope: string;
  /** The run that has published the rows, and when. A retry has the same. */
  publication: { runId: string; atMs: number };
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
  /** The size of a source that several sessions can read in parts, and otherwise 0. */
  divisibleBytes(source: DatabaseSource): Promise<number>;
  begin(source: DatabaseSource, cursor: string | undefined): Promise<Snapshot>;
  /** Enters the snapshot of another session, which may end once this has resolved. */
  join(snapshot: Snapshot): Promise<void>;
  /** Streams one part. `use` gets a DuckDB query that it may describe, and must run exactly once. Rejects unless that has seen all rows. */
  read(snapshot: Snapshot, part: Part, workspace: Workspace, use: (query: string) => Promise<unknown>): Promise<void>;
  /** Writes in one transaction. `rows` is a DuckDB relation, or undefined if there are neither rows nor known columns. */
  write(target: DatabaseExport, rows: string | undefined, workspace: Workspace): Promise<ExportResult>;
  /** Ends running work too. Resolves when the server has closed its side, and never rejects. */
  close(): Promise<void>;
}

/** `ca`: the certificates of the cluster's authorities, which are trusted beside the public ones. */
export type Connect = (url: string, options: { ca?: string | undefined }) => Promise<DatabaseSession>;
