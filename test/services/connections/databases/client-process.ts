/** Copies a query to the table `copied`, and prints the files of packages that were loaded after the driver. */
import { createRequire } from 'node:module';
import type { DatabaseKind } from '../../../../services/connections/database-contract.ts';
import { loadDriver } from '../../../../services/connections/databases.ts';
import { openAttemptDatabase } from '../../../../services/fuxi/functions/attempt-database.ts';

const [kind, url, directory, query] = process.argv.slice(2) as [DatabaseKind, string, string, string];
const { connection } = await openAttemptDatabase({ cpu: 1, memoryMiB: 512, virtual: {} }, directory);
const workspace = { connection, directory };
const connect = await loadDriver(kind);
const { cache } = createRequire(import.meta.url);
const loaded = new Set(Object.keys(cache));

const reader = await connect(url, {});
await reader.read(await reader.begin({ query }, undefined), { index: 0, count: 1 }, workspace, (rows) =>
  connection.run(`create table t as ${rows}`),
);
await reader.close();
const writer = await connect(url, {});
const target = { table: 'copied', isIncremental: false, scope: '', publication: { runId: '', atMs: 0 } };
await writer.writeAll([{ target, rows: 't' }], workspace);
await writer.close();
process.stdout.write(JSON.stringify(Object.keys(cache).filter((path) => !loaded.has(path))));
