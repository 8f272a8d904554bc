/** `feitian rds import` and `export`. A local file passes through Pangu, so that the workflow does not depend on this command. */
import { constants, createReadStream, createWriteStream, existsSync } from 'node:fs';
import { access, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Command } from 'commander';
import { tryOr } from '../../../services/base/errors.ts';
import { newId } from '../../../services/base/ids.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { DatabaseRecords, readKey, sealUrl } from '../../../services/rds/client.ts';
import { exportSchema, importSchema, rolesFileOf, TRANSFERS_DIRECTORY } from '../../../services/rds/transfer-contract.ts';
import { createSchema, type DatabaseResult } from '../../../services/rds/work-contract.ts';
import { withClusterConnection, withPangu } from '../../connect/cluster.ts';
import { say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { createBytesBar } from '../../terminal/bars.ts';
import { verb } from '../shared/verb.ts';
import { runRdsWorkflow } from './work.ts';

export function registerTransfers(rds: Command): void {
  verb(
    rds,
    'import <name> <source>',
    'fill a new or empty database from the address of a Postgres, or from a file of pg_dump',
    'feitian rds import shop postgresql://ann@db.example.com/shop',
    'feitian rds import shop shop.dump',
  ).answer(importDatabase, ({ summary }) => summary);

  verb(
    rds,
    'export <name> <file>',
    'write a dump for pg_restore, or for psql if the name ends in .sql or .sql.gz. Its roles go to FILE.roles.sql',
    'feitian rds export shop shop.dump',
  ).answer(exportDatabase, ({ summary }) => summary);
}

async function importDatabase(database: string, from: string, { dir }: VerbOptions): Promise<DatabaseResult | undefined> {
  const url = from.includes('://') ? parseSourceUrl(from) : undefined;
  const local = url ? undefined : await stat(from).catch(() => undefined);
  if (local?.isDirectory())
    throw new UsageError(`${from} is a directory; convert such a dump with: pg_restore --create --file FILE DIRECTORY`);
  if (!url && !local) throw new UsageError('the source is neither a file nor an address such as postgresql://USER@HOST/DATABASE');
  const exists = await withClusterConnection(dir, ({ nuwa, team }) => {
    if (team) throw new Error('PermissionDenied: only the administrator can import; run pg_restore with the address from: feitian rds url');
    return new DatabaseRecords(nuwa).find(database);
  });
  if (!exists && !(await runRdsWorkflow(dir, 'rdsCreate', createSchema, { database })))
    return void say('nothing is imported yet; run this command again');
  if (!exists) say(`${database} is created, and stays empty if the import fails`);
  if (url) {
    const key = await withClusterConnection(dir, async ({ nuwa }) => readKey(nuwa, (await new DatabaseRecords(nuwa).get(database)).id));
    return await runRdsWorkflow(dir, 'rdsImport', importSchema, { database, source: { sealedUrl: sealUrl(key, url) } });
  }
  const file = transferPath(from);
  await withPangu(dir, (pangu) => copy('upload', local!.size, createReadStream(from), pangu.createWriteStream(file, { parents: true })));
  return await runRdsWorkflow(dir, 'rdsImport', importSchema, { database, source: { file } });
}

async function exportDatabase(database: string, to: string, { dir }: VerbOptions): Promise<DatabaseResult | undefined> {
  if (to.includes('://') || to === '-') throw new UsageError('an export goes to a local file, such as shop.dump');
  const taken = [to, rolesFileOf(to)].find((path) => existsSync(path));
  if (taken) throw new Error(`${taken} exists; choose another name`);
  await access(dirname(to), constants.W_OK).catch(() =>
    Promise.reject(new Error(`${dirname(to)} is not a directory that you can write to`)),
  );
  const file = transferPath(to);
  const result = await runRdsWorkflow(dir, 'rdsExport', exportSchema, { database, file });
  if (!result) return void say(`the dump will be in Pangu, at ${file}`);
  await withPangu(dir, async (pangu) => {
    try {
      await download(pangu, file, to);
      await download(pangu, rolesFileOf(file), rolesFileOf(to));
    } finally {
      for (const path of [file, rolesFileOf(file)]) await pangu.rm(path, { force: true, skipTrash: true });
    }
  });
  return { ...result, summary: `${result.summary}. Before you restore ${to}, create its roles with ${rolesFileOf(to)}` };
}

/** Adds the password from PGPASSWORD if the address has none. No message shows the address. */
function parseSourceUrl(text: string): string {
  const url = tryOr(() => new URL(text), undefined);
  const password = url && tryOr(() => decodeURIComponent(url.password), undefined);
  if (!url?.hostname || !/^postgres(ql)?:$/.test(url.protocol) || password === undefined || url.hash || url.searchParams.has('password'))
    throw new UsageError(
      'the address must be postgresql://USER:PASSWORD@HOST:PORT/DATABASE. Put a password with special characters into PGPASSWORD',
    );
  url.password = encodeURIComponent(password || (process.env.PGPASSWORD ?? ''));
  return String(url);
}

const transferPath = (local: string): string =>
  `${TRANSFERS_DIRECTORY}/${newId()}-${basename(local)
    .replace(/[^\w.]/g, '_')
    .slice(-50)}`;

async function download(pangu: PanguClient, from: string, to: string): Promise<void> {
  const partial = `${to}.${newId('partial')}`;
  try {
    await copy(
      'download',
      (await pangu.stat(from)).size,
      pangu.createReadStream(from),
      createWriteStream(partial, { mode: 0o600, flush: true }),
    );
    await rename(partial, to);
  } finally {
    await rm(partial, { force: true });
  }
}

async function copy(label: string, bytes: number, from: Readable, to: Writable): Promise<void> {
  const bar = createBytesBar(label, bytes);
  await pipeline(
    from.on('data', (chunk) => bar.add(chunk.length)),
    to,
  ).finally(() => bar.stop());
}
