import type { TaskCursor } from '../../connections-contract.ts';
import type { Program } from '../../contract.ts';
import type { DuckDbProgram } from '../../duckdb-contract.ts';
import { COMMAND } from './command.ts';
import type { ProgramKind } from './program-kind.ts';

export const hasPrivateDatabase = (program: Program): program is DuckDbProgram => program.kind === 'command' && 'duckdb' in program;

const isDbt = ({ duckdb }: DuckDbProgram): boolean => duckdb.dbt !== undefined;

export const DUCKDB: ProgramKind<DuckDbProgram> = {
  describe: COMMAND.describe,
  readsTables: () => true,
  readsAnyTable: isDbt,
  givenFile: ({ duckdb }) => duckdb.given,
  publishedSchema: ({ duckdb }) => duckdb.schema,
  publishesAnywhere: isDbt,
  lastRunCursor: (program) => databaseCursorOf(program),
  canRebuild: isDbt,
};

/** Its value is a `DatabaseState`. All jobs that write the schema share it, so that none builds on tables which another has replaced meanwhile. */
export const databaseCursorOf = ({ duckdb }: DuckDbProgram): TaskCursor => ({
  name: JSON.stringify(['duckdb', duckdb.schema]),
  tables: [],
  isAppended: false,
  isExported: false,
});
