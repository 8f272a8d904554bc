/**
 * What a kind of program reads and writes, as far as its document tells. Validation, rights, lineage, repairs and pages ask this, and so need not
 * know the kinds. What a kind does while its job runs is in the file of the same name in workflows/fuxi/kinds.
 */

import type { TaskCursor } from '../../connections-contract.ts';
import type { Program } from '../../contract.ts';

export interface ConnectionUse {
  name: string;
  /** Absent if the task only takes a slot. */
  as?: 'database' | 'bucket';
}

export interface DatabaseRead {
  connection: string;
  /** What lineage calls the rows, such as the name of their table. */
  source: string;
}

/** A kind leaves out what its programs never do. */
export interface ProgramKind<P extends Program = Program> {
  /** For the query `plan` and the Web UI. */
  describe(program: P): string;

  readsTables?(program: P): boolean;
  /** The paths that it reads besides its inputs. */
  readPaths?(program: P): string[];
  /** Only its run shows which SQL tables it reads. So it waits for all tasks of its job that write tables, unless these come after it. */
  readsAnyTable?(program: P): boolean;
  /** A JSON file that the workflow has given to its attempts. They may read it, and the paths in its field `reads`. */
  givenFile?(program: P): string | undefined;
  readDatabase?(program: P): DatabaseRead;
  /** It gives only the rows that are new since its last run. */
  hasCursor?(program: P): boolean;
  connection?(program: P): ConnectionUse;

  writesTable?(program: P): boolean;
  /** The paths that it writes by itself, and not through the publication. */
  writtenPaths?(program: P): string[];
  /**
   * The SQL schema in which it publishes tables whose names only its run shows. Its attempts write these to `stagingDirectory`. The tasks of its job
   * that read the schema wait for it, and see the tables as they will be published.
   */
  publishedSchema?(program: P): string;
  /** It may publish in other schemas too. The tasks that name it in `needs` see all its tables as they will be published. */
  publishesAnywhere?(program: P): boolean;
  /** A cursor whose value has `LastRuns`. Plans and repairs take from it the tables that the document does not name. */
  lastRunCursor?(program: P): TaskCursor;
  /** `rebuild` may name it, although it has no `key`. */
  canRebuild?(program: P): boolean;
  /** What it changes outside the publication, which an undo can't take back. */
  describeEffect?(program: P): string;
}
