import { type DuckDBConnection, DuckDBInstance, type DuckDBValue } from '@duckdb/node-api';
import { prepareInDuckDb } from '../../../../services/odps/postgres/duckdb-statement.ts';
import type { PreparedSql, SqlAnswer, SqlEngine, SqlUser } from '../../../../services/odps/session-contract.ts';

export interface MemoryEngine extends SqlEngine {
  /** For tables that a test needs. */
  readonly connection: DuckDBConnection;
  /** Everyone who has a session now. */
  readonly users: readonly SqlUser[];
  /** Queries that run now, or whose rows are not all read. */
  readonly running: number;
  /** Rows that were read from the engine. */
  readonly rowsRead: number;
  /** Come with each answer. */
  readonly notes: string[];
}

type Counts = { running: number; rowsRead: number; notes: string[] };

/** DuckDB alone: all that a test of the protocol needs of an engine. Each query has a connection of its own, so several can be read at the same time. */
export async function startMemoryEngine(): Promise<MemoryEngine> {
  const instance = await DuckDBInstance.create(':memory:', {
    threads: '1',
    autoinstall_known_extensions: 'false',
    autoload_known_extensions: 'false',
  });
  const connection = await instance.connect();
  const users = new Set<SqlUser>();
  const counts: Counts = { running: 0, rowsRead: 0, notes: [] };
  return {
    connection,
    get users() {
      return [...users];
    },
    get running() {
      return counts.running;
    },
    notes: counts.notes,
    get rowsRead() {
      return counts.rowsRead;
    },
    async open(user) {
      const connections: DuckDBConnection[] = [];
      users.add(user);
      return {
        // Changes are not rolled back here. Transactions are tested with the real engine.
        begin: async () => ({ savepoint: () => () => {}, commit: async () => {}, rollback: async () => {} }),
        dropTemporaryTables: async () => {},
        async prepare(sql) {
          const own = await instance.connect();
          connections.push(own);
          await own.run("set errors_as_json = true; set timezone = 'UTC'");
          return counted(
            await prepareInDuckDb(own, sql === 'show schemas' ? "select 'public' as name" : sql.replace(/(feitian\.)?"?public"?\./g, '')),
            counts,
          );
        },
        async close() {
          users.delete(user);
          for (const each of connections) each.closeSync();
        },
      };
    },
    async close() {
      connection.closeSync();
      instance.closeSync();
    },
  };
}

function counted(prepared: PreparedSql, counts: Counts): PreparedSql {
  return {
    ...prepared,
    async run(values, signal) {
      counts.running++;
      try {
        const answer = await prepared.run(values, signal);
        return Object.assign(answer, { rows: countedRows(answer.rows, counts), notes: [...counts.notes] });
      } catch (error) {
        counts.running--;
        throw error;
      }
    },
  };
}

async function* countedRows(rows: SqlAnswer['rows'], counts: Counts): AsyncGenerator<DuckDBValue[][]> {
  try {
    for await (const portion of rows) {
      counts.rowsRead += portion.length;
      yield portion;
    }
  } finally {
    counts.running--;
  }
}
