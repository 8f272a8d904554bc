import { silentLogger } from '../../../services/base/log.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { ossOf } from '../../connect/oss.ts';
import { completeNames, type KnownTable, partialWordOf } from './complete.ts';
import { History, historyPath } from './history.ts';
import { completePaths } from './paths.ts';
import { type Odps, runStatement, type SqlSession } from './print-answer.ts';
import { sqlShell } from './shell.ts';

/** Connects the interactive SQL shell to the cluster (queries, and completion of tables and paths), and runs it until the user quits. */
export async function openShell(connection: ClusterConnection, session: SqlSession): Promise<void> {
  const { cluster, kuafu, nuwa } = connection;
  let pangu: PanguClient | undefined;
  const services = {
    cluster: cluster.name,
    async pangu() {
      const { createPangu } = await import('../../../services/pangu/client.ts');
      return (pangu ??= createPangu({ cluster: cluster.name, kuafu, nuwa, log: silentLogger }));
    },
    buckets: async () => (await ossOf(connection).buckets({})).buckets.map(({ name }) => name),
  };
  let tables: Promise<KnownTable[]> | undefined;
  const warn = (text: string): unknown => process.stderr.write(`feitian: ${text}\n`);
  try {
    await sqlShell({
      input: process.stdin,
      output: process.stdout,
      history: await History.open(historyPath(), warn),
      run(sql, signal) {
        // Drop the cached table names, because the statement may create tables.
        tables = undefined;
        return runStatement(session, sql, signal);
      },
      async complete(before) {
        const typed = partialWordOf(before);
        if (typed.kind === 'command') return [['\\d', '\\q', '\\?'].filter((name) => name.startsWith(typed.text)), typed.text];
        return [
          typed.kind === 'path'
            ? await completePaths(typed.text, services)
            : completeNames(typed, await (tables ??= readTables(session.odps))),
          typed.text,
        ];
      },
    });
  } finally {
    await pangu?.close();
  }
}

async function readTables(odps: Odps): Promise<KnownTable[]> {
  const tables: KnownTable[] = [];
  let names: string[] = [];
  for await (const { body } of odps.query({ sql: 'show all tables' })) {
    names = body.columns?.map(({ name }) => name) ?? names;
    const [name, columns] = [names.indexOf('name'), names.indexOf('column_names')];
    for (const row of body.rows) tables.push({ name: row[name] as string, columns: row[columns] as string[] });
  }
  return tables;
}
