import { text } from 'node:stream/consumers';
import { disableTimeouts } from '../../archive/client.ts';
import { quotedName } from '../../base/sql-quote.ts';
import { AS_IMPORTER, DumpEditor, STAGING } from '../core/dump/dump-editor.ts';
import { DumpReader } from '../core/dump/dump-reader.ts';
import { rolesScript } from '../core/dump/roles.ts';
import { type Sql, withSql } from '../keeper/connect.ts';
import { createDatabase } from '../keeper/create-database.ts';
import { createExtensions, extensionsIn } from '../keeper/extensions.ts';
import { CREATES_ROLES_FROM } from '../keeper/users.ts';
import type { Counts, DumpSource } from '../transfer-contract.ts';
import { compareRows } from './compare-rows.ts';
import { readDump } from './open-dump.ts';
import { type ImportPlan, planImport } from './plan-import.ts';
import { dropStaging } from './staging.ts';
import { localLogin, type Transfer, toolOutput } from './tool.ts';

/** Fills a new staging database, and compares its rows with the dump. Errors: TransferFailed. */
export async function loadDump(transfer: Transfer, source: DumpSource): Promise<Counts & { oid: number }> {
  const { socket, database } = transfer;
  const plan = await planImport(transfer, source);
  const owner = quotedName(plan.owner);
  await dropStaging(socket);
  await withSql(socket, async (sql) => {
    await sql.unsafe(`create role ${STAGING} superuser; ${rolesScript(plan.roles)}`);
    await grantToOwner(sql, plan, database.version);
    await createDatabase(sql, STAGING, plan.owner, plan.icuLocale);
  });
  // The extensions of the empty database stay.
  const kept = (await extensionsIn(socket, database.name)).filter((name) => !plan.extensions.includes(name));
  await createExtensions(socket, STAGING, kept);

  const [reader, editor] = [new DumpReader(), new DumpEditor(owner)];
  async function* script(): AsyncGenerator<Buffer> {
    yield Buffer.from(AS_IMPORTER);
    for await (const { kind, text } of readDump(transfer, source, reader))
      yield Buffer.from(kind === 'rows' ? text : editor.edit(text), 'latin1');
    yield Buffer.from(
      `set role none; reassign owned by ${STAGING} to ${owner}; drop owned by ${STAGING}; drop role ${STAGING}; analyze;\n`,
    );
  }
  const args = ['--no-psqlrc', '--quiet', '--output=/dev/null', '--set=ON_ERROR_STOP=on'];
  await text(toolOutput(transfer, 'psql', { args, env: localLogin(socket, STAGING), input: script() }));

  const verify = async (sql: Sql): Promise<Counts & { oid: number }> => {
    await disableTimeouts(sql);
    const [staging] = await sql`select oid from pg_database where datname = ${STAGING}`;
    return { ...(await compareRows(sql, reader.rows)), oid: Number(staging!.oid) };
  };
  return await withSql(socket, verify, STAGING);
}

/** Lets the owner use the objects of the imported roles, and set their passwords. Its own members are skipped, since Postgres refuses a cycle. */
async function grantToOwner(sql: Sql, { owner, roles, inherited }: ImportPlan, version: number): Promise<void> {
  for (const { name } of roles) {
    if ((await sql`select where pg_has_role(${name}::name, ${owner}::name, 'member')`).length > 0) continue;
    const [grant, inherits] = [`grant ${quotedName(name)} to ${quotedName(owner)}`, inherited.has(name)];
    if (version >= CREATES_ROLES_FROM) await sql.unsafe(`${grant} with admin true, inherit ${inherits}, set ${inherits}`);
    else if (inherits) await sql.unsafe(grant);
  }
}
