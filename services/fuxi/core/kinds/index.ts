/** Lists the kinds of programs. The compiler refuses a program without one. */

import type { Program, ProgramOf } from '../../contract.ts';
import { COMMAND } from './command.ts';
import { COPY } from './copy.ts';
import { DUCKDB, hasPrivateDatabase } from './duckdb.ts';
import { EXPORT } from './export.ts';
import { EXTRACT } from './extract.ts';
import { FUNCTION } from './function.ts';
import { MIRROR } from './mirror.ts';
import { MODULE } from './module.ts';
import { PROBE } from './probe.ts';
import type { ProgramKind } from './program-kind.ts';
import { QUERY } from './query.ts';
import { SQL } from './sql.ts';

/** An operator that only passes records on. */
const PLAIN: ProgramKind = { describe: ({ kind }) => kind };

const KINDS: { [Kind in Program['kind']]: ProgramKind<ProgramOf<Kind>> } = {
  command: COMMAND,
  function: FUNCTION,
  module: MODULE,
  sql: SQL,
  query: QUERY,
  sort: PLAIN,
  merge: PLAIN,
  partition: PLAIN,
  copy: COPY,
  probe: PROBE,
  extract: EXTRACT,
  export: EXPORT,
  mirror: MIRROR,
};

/** After a rollback, a stored plan may have an operator of a later release. */
export const kindOf = (program: Program): ProgramKind => (hasPrivateDatabase(program) ? DUCKDB : (KINDS[program.kind] ?? PLAIN));
