/**
 * A task with a *private database* runs a command on a new DuckDB file, and publishes the tables and views that it leaves there. A dbt project is
 * such a command. docs/design/fuxi.md describes the steps.
 */

import type { Notes } from '../base/notes.ts';
import type { SqlView } from '../datasets/contract.ts';
import type { Relation, RelationChange } from '../odps/relations-contract.ts';
import type { CommandProgram, JsonValue, SideInputs } from './contract.ts';
import type { LastRuns, RunData } from './cursors-contract.ts';
import type { BuiltTable } from './progress-contract.ts';
import { stagingDirectory } from './tables-contract.ts';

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
  /** And the time of the job's date, if it has one. */
  dateMs?: number | undefined;
}

export type DuckDbProgram = CommandProgram & { duckdb: PrivateDatabase };

/** The name of the file without its ending, and so of the database in SQL, unless the profile of a dbt project has another. */
export const DATABASE_NAME = 'feitian';
/** Each has a line in the job's history. */
export const RELATIONS_MAX = 5_000;

export interface Namespace {
  database: string;
  schema: string;
}

/** Where a program finds the cluster's tables. Without an entry, a table is in `database`, and in the schema of its name. */
export interface Layout {
  /** The program's own database. Each other one is a further file. */
  database: string;
  schemas: Record<string, Namespace>;
  /** The tables that are elsewhere than their schema. */
  tables: Record<string, Namespace>;
  /** The tables that the project spells with capitals. That counts if the cluster has folded their names, and so does the spelling of a schema. */
  spellings: Record<string, string>;
}

export const USUAL_LAYOUT: Layout = { database: DATABASE_NAME, schemas: {}, tables: {}, spellings: {} };

/** What a dbt project needs in its file. Only its own parser can tell, so each run begins with the needs of the last. Names are the catalogue's. */
export interface Needs {
  schemas: string[];
  sources: string[];
  /** Its own relations whose rows it reads or goes on from. */
  own: string[];
  /** The tables that it uses without `ref` or `source`, by the node and its checksum. */
  unnamed: Record<string, string[]>;
  /** @default USUAL_LAYOUT */
  layout?: Layout | undefined;
}

export const NO_NEEDS: Needs = { schemas: [], sources: [], own: [], unnamed: {} };

/** Where a relation is in the files, in the program's own spelling. */
export interface TableLocation extends Namespace {
  table: string;
}

/** What the catalogue does not keep of a relation. */
export interface Definition extends Omit<TableLocation, 'database'> {
  /** Absent for the program's own. */
  database?: string | undefined;
  /** They create it with its constraints, defaults and indexes. Empty for a view that was published as a table, and that can't be created again. */
  statements: string[];
  /** They are valid while the relation has this `shapeOf`. */
  shape: string;
  /** The ETag of the relation as it was published, and the run that has last changed its rows. */
  stamp: string;
  changedBy: string;
  /** The `lastRunKeyOf` the task that has published it last. */
  builtBy: string;
  /** dbt has built it from a model, a seed or a snapshot. */
  isModel: boolean;
  /** The id of the relation if the program has dropped it, so that later runs don't get it. Unlike the ETag, it outlasts an undo. */
  droppedId?: string;
  /** For a microbatch model: the start of the batch up to which it has no gap. */
  lastBatchMs?: number | undefined;
}

/** What dlt keeps in its working directory. */
export interface DltState {
  /** It belongs to the tables while these have this `loadsOf`. */
  loads: string;
  /** Texts by their paths in that directory. */
  files: Record<string, string>;
}

/** The value of the task's cursor. It is published and undone together with the tables. */
export interface DatabaseState extends LastRuns<RunData & { needs: Needs }> {
  /** Statements that create the file's types, sequences and macros. */
  setup?: string | undefined;
  definitions: Record<string, Definition>;
  /** The name that the program's own database has in these statements. @default DATABASE_NAME */
  database?: string | undefined;
  dlt?: DltState | undefined;
}

/**
 * `table`: it has its rows, and may be changed. `view`: it is created again from its statement. `source`: it has its rows, but a change
 * can't be published. `stub`: it has only columns. The read of such a view fails with `UNFETCHED`, and duckdb/python/stubs.py guards the tables.
 */
export type Role = 'table' | 'view' | 'source' | 'stub';

export interface GivenRelation {
  name: string;
  role: Role;
  /** Absent if an earlier task of the job creates it. */
  columns?: GivenColumn[] | undefined;
  /** An earlier task of the job, or an earlier trial, writes it. */
  isPending?: boolean | undefined;
  /** An earlier task of the job loads it, and only its rows tell the new columns. */
  mayHaveOtherColumns?: boolean | undefined;
  isView?: boolean | undefined;
  spelling?: string | null | undefined;
}

export type GivenColumn = Pick<Relation['columns'][number], 'name' | 'type' | 'isRequired' | 'default'>;

/** What the attempts begin with. */
export interface GivenDatabase {
  /** The Pangu paths that they may read. */
  reads: string[];
  /** What has been provided for. A table in it that `relations` lacks does not exist. */
  needs: Needs;
  relations: GivenRelation[];
  /** The schemas that exist, in their spelling. */
  schemas?: string[] | undefined;
  /** The published ones among the relations, by name. */
  stored: Record<string, Relation>;
  state: DatabaseState;
  /** The rows of each `table` and `source`, as a query finds them under `portOf` its name. */
  sideInputs: SideInputs;
  views: SqlView[];
}

export const portOf = (name: string): string => `fetched/${name}`;

/** Begins the error of a stub. The name follows, in hexadecimal. */
export const UNFETCHED = 'feitian has not fetched the table ';

export interface ResultRelation extends Pick<Definition, 'database' | 'schema' | 'table' | 'statements' | 'isModel' | 'lastBatchMs'> {
  change: RelationChange;
  /** Absent for a view. */
  rows?: number | undefined;
}

/** The file that an attempt leaves for the worker. With `lacksInputs` in its report, it has only `needs`. */
export interface DatabaseResult extends Notes {
  needs: Needs;
  setup?: string | undefined;
  dlt?: DltState | undefined;
  relations: ResultRelation[];
  dropped: string[];
  /** What the program has reported. */
  built: BuiltTable[];
  /** For dbt: the relations of all its nodes, also of those that are not selected. */
  declared?: string[] | undefined;
}

/** Takes the place of the result if tests have failed, and `store_failures` has kept their rows. */
export interface FailedTests {
  failure: string;
  failingRows: ResultRelation[];
}

export const attemptDirectory = (runId: string, task: string, attempt: number): string => `${stagingDirectory(runId, task)}/${attempt}`;
export const resultPath = (runId: string, task: string, attempt: number): string => `${attemptDirectory(runId, task, attempt)}/result`;
