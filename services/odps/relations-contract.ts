/**
 * A *relation* is a table or a view. A task whose run shows which ones it writes replaces each of them whole. Its container writes the new files
 * (tasks/write-relations.ts), the worker lists them in a manifest (loads/relations.ts), and the job's publication commits that (loads/commit-changes.ts).
 *
 * Such a view has versions like a table, without files. So a table can become a view and back, and an undo restores either.
 */
import type { CopyFile } from './copies-contract.ts';
import type { TableColumn } from './core/table-columns.ts';

export { sortsRows } from './core/sorts-rows.ts';
export { sqlTokens } from './core/sql-tokens.ts';
export { catalogueName, DEFAULT_SCHEMA, isDefaultSchema, isSystemSchema, splitTableName } from './core/table-name.ts';
export { splitViewStatement } from './core/view-statement.ts';

export type RelationColumn = Pick<TableColumn, 'name' | 'type' | 'comment'>;

/** A relation as a run finds it. */
export interface Relation {
  name: string;
  /** The name without its schema, if it has capitals. */
  spelling?: string | null | undefined;
  id: string;
  /** Its ETag, which changes with everything but a compaction or a comment. */
  stamp: string;
  /** When it got that ETag. */
  changedAtMs?: number | null | undefined;
  columns: TableColumn[];
  pastColumns: TableColumn[];
  comment: string | null;
  /** Null for a table. */
  query: string | null;
  isPartitioned: boolean;
  /** Only if they were asked for. They lack their statistics. */
  files?: CopyFile[];
  /** With `files`: these have the rows in the order of their inserts. */
  isInOrder?: boolean;
}

export type RelationContent =
  | { kind: 'unchanged' }
  /** With `remove`, the files take the place of only these, and the others stay. */
  | { kind: 'table'; files: CopyFile[]; remove?: string[] }
  /** `reads`: the relations that the query names. */
  | { kind: 'view'; query: string; reads: string[] };

/** What lineage records of a relation besides its task. */
export interface RelationOrigin {
  description?: string | undefined;
  /** The relations that it is directly made from. @default all that its task reads */
  parents?: string[] | undefined;
}

/** What a run does to one relation. */
export interface RelationChange {
  name: string;
  /** The ETag of the relation that it is for. Absent for a new one. */
  base?: string | undefined;
  /** The name without its schema, if it has capitals. */
  spelling: string | null;
  /** The same for its schema. */
  schemaSpelling?: string | undefined;
  columns: TableColumn[];
  comment: string | null;
  content: RelationContent;
  origin: RelationOrigin;
}

export interface RelationsToStage {
  owner: string;
  /** `changedBy` identifies the rows for the later tasks of the job, which are skipped while it stays the same. */
  changes: (RelationChange & { changedBy: string })[];
}

/** The relations as the commit will leave them, by name. */
export type NextVersions = Record<string, { stamp: string; changedBy: string }>;

/** What jobs need of relations in the worker. */
export interface Relations {
  /** Lists these schemas in one snapshot. @param withFiles the tables whose files are needed */
  list(schemas: readonly string[], withFiles: readonly string[]): Promise<Relation[]>;
  /** The names of all schemas, as they were spelled. */
  listSchemas(): Promise<string[]>;
  /** The tables and views of the manifests in these directories, as their job will publish them. */
  listStaged(directories: readonly string[]): Promise<Pick<Relation, 'name' | 'spelling' | 'columns' | 'query'>[]>;
  /** Writes the manifest to `directory`, for `SqlTables.change` and `resolve`. `outdated` names a relation that has changed meanwhile. */
  stage(relations: RelationsToStage, directory: string): Promise<{ outdated: string } | { next: NextVersions }>;
}
