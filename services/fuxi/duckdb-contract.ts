/**
 * A task with a *private database* runs a command on a new DuckDB file, and publishes the tables and views that it leaves there. A dbt project is
 * such a command. docs/design/fuxi.md describes the steps.
 */

import type { Notes } from '../base/notes.ts';
import type { SqlView } from '../datasets/contract.ts';
import type { Relation, RelationChange, RelationColumn } from '../odps/relations-contract.ts';
import type { CommandProgram, JsonValue, SideInputs } from './contract.ts';
import type { LastRuns, RunData } from './cursors-contract.ts';
import { mirrorDirectory } from './mirror-contract.ts';
import type { BuiltTable } from './progress-contract.ts';

export * from '../odps/relations-contract.ts';

export interface DbtProject {
  /** Relative to the task's files. */
  project: string;
  select?: string | undefined;
  exclude?: string | undefined;
  vars?: Record<string, JsonValue> | undefined;
  fullRefresh?: boolean | undefined;
  target: string;
}

export interface PrivateDatabase {
  /** The schema of the output. A dbt project may write others too. */
  schema: string;
  dbt?: DbtProject;
  /** The workflow adds the path of a `GivenDatabase`. */
  given?: string;
}

export type DuckDbProgram = CommandProgram & { duckdb: PrivateDatabase };

/** The name of the file without its ending, and so of the database in SQL. */
export const DATABASE_NAME = 'feitian';
/** Each has a line in the job's history. */
export const RELATIONS_MAX = 5_000;

/** What a dbt project needs in its file. Only its own parser can tell, so each run begins with the needs of the last. Names are the catalogue's. */
export interface Needs {
  schemas: string[];
  sources: string[];
  /** Its own relations whose rows it reads or goes on from. */
  own: string[];
  /** The tables that it reads without `ref` or `source`, by the node and its checksum. */
  unnamed: Record<string, string[]>;
}

export const NO_NEEDS: Needs = { schemas: [], sources: [], own: [], unnamed: {} };

/** Where a relation is in the file, in the program's own spelling. */
export interface TableLocation {
  schema: string;
  table: string;
}

/** What the catalogue does not keep of a relation. */
export interface Definition extends TableLocation {
  /** They create it with its constraints, defaults and indexes. Empty for a view that was published as a table and needs files or extensions. */
  statements: string[];
  /** They are valid while the relation has this `shapeOf`. */
  shape: string;
  /** The relation as it was published, and the run that has last changed its rows. */
  stamp: string;
  changedBy: string;
  /** The `lastRunKeyOf` the task that has published it last. */
  builtBy: string;
  /** dbt has built it from a model, a seed or a snapshot. */
  isModel: boolean;
  /** The id of the relation if the program has dropped it, so that later runs don't get it. Unlike the stamp, it outlasts an undo. */
  droppedId?: string;
}

/** The value of the task's cursor. It is published and undone together with the tables. */
export interface DatabaseState extends LastRuns<RunData & { needs: Needs }> {
  /** Statements that create the file's types, sequences and macros. */
  setup?: string | undefined;
  definitions: Record<string, Definition>;
}

/**
 * `table`: it has its rows, and may be changed. `view`: it is created again from its statement. `source`: its rows can only be read.
 * `stub`: it has only columns, and a read of it fails with `UNFETCHED`.
 */
export type Role = 'table' | 'view' | 'source' | 'stub';

export interface GivenRelation {
  name: string;
  role: Role;
  /** Absent if an earlier task of the job creates it. */
  columns?: RelationColumn[] | undefined;
}

/** What the attempts begin with. */
export interface GivenDatabase {
  /** The Pangu paths that they may read. */
  reads: string[];
  /** What has been provided for. A table in it that `relations` lacks does not exist. */
  needs: Needs;
  relations: GivenRelation[];
  /** The published relations of `needs.schemas`, by name. */
  stored: Record<string, Relation>;
  state: DatabaseState;
  /** The rows of each `table` and `source`, as a query finds them under `portOf` its name. */
  sideInputs: SideInputs;
  views: SqlView[];
}

export const portOf = (name: string): string => `fetched/${name}`;

/** Begins the error of a stub. The name follows, in hexadecimal. */
export const UNFETCHED = 'feitian has not fetched the table ';

export interface ResultRelation extends Pick<Definition, 'schema' | 'table' | 'statements' | 'isModel'> {
  change: RelationChange;
  /** Absent for a view. */
  rows?: number | undefined;
}

/** The file that an attempt leaves for the worker. With `lacksInputs` in its report, it has only `needs`. */
export interface DatabaseResult extends Notes {
  needs: Needs;
  setup?: string | undefined;
  relations: ResultRelation[];
  dropped: string[];
  /** What the program has reported. */
  built: BuiltTable[];
  /** For dbt: the relations of all its nodes, also of those that are not selected. */
  declared?: string[] | undefined;
}

export const attemptDirectory = (runId: string, task: string, attempt: number): string => `${mirrorDirectory(runId, task)}/${attempt}`;
export const resultPath = (runId: string, task: string, attempt: number): string => `${attemptDirectory(runId, task, attempt)}/result`;
