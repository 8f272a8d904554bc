/** A *mirror* is one task that keeps the tables of a schema equal to those of an outside database. docs/design/fuxi.md describes its steps. */

import type { Notes } from '../base/notes.ts';
import type { TableChoice } from '../connections/mirror-contract.ts';
import type { CopyChange, SchemaContents } from '../odps/copies-contract.ts';

export * from '../connections/mirror-contract.ts';
export * from '../odps/copies-contract.ts';

export interface MirrorProgram extends TableChoice {
  kind: 'mirror';
  connection: string;
  /** The schema of the copies. */
  schema: string;
  /** The workflow adds it. An instance after the `readers` watches for migrations that these hold up. */
  run?: { given: string; readers: number };
}

/** What a run's attempts begin with, in the file `given`. */
export interface GivenMirror extends SchemaContents {
  job: string;
  isFresh: boolean;
}

/** How far a run is with one table, or what it has done. */
export interface MirroredTable {
  table: string;
  /** Such as `public.orders`. */
  source: string;
  /** The other fields are set when the table is done. */
  rows?: number;
  addedRows?: number;
  removedRows?: number;
  /** Why all its rows were read. */
  whyWhole?: string | undefined;
  key?: string[] | undefined;
  /** As in `CopyState`. */
  snapshotAtMs?: number | undefined;
}

/** The file that each reader leaves for the worker. */
export interface ReaderResult extends Notes {
  tables: { summary: MirroredTable; change: CopyChange }[];
}

export const readerResultPath = (directory: string, reader: number, attempt: number): string => `${directory}/${attempt}/result.${reader}`;
