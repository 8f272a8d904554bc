import { once } from 'node:events';
import pg from 'pg';
import postgres from 'postgres';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { type TestPostgres, withPostgres } from '../../../helpers/postgres.ts';
import { LONG_QUERY, type OpenServer, openServer } from './open-server.ts';

let server: OpenServer;
let real: TestPostgres;
let client: pg.Client;
beforeAll(async () => {
  [server, real] = await Promise.all([openServer(), withPostgres()]);
});
afterAll(() => Promise.all([server?.close(), real?.stop()]));
beforeEach(async () => {
  client = await connect(server.url);
});
afterEach(() => client.end());

async function connect(connectionString: string): Promise<pg.Client> {
  const connected = new pg.Client({ connectionString }).on('error', () => {});
  await connected.connect();
  return connected;
}

/** The values of the last statement's rows, or the SQLSTATE of the error. */
const ask = (text: string, to = client, name?: string): Promise<unknown> =>
  to.query({ text, rowMode: 'array', ...(name && { name }) }).then(
    (results) => [results].flat().at(-1)!.rows.flat(),
    (error) => error.code,
  );

test.each([
  ['lock_timeout', 'begin | set lock_timeout = 5000 | rollback | begin | set lock_timeout = 1 | commit | reset lock_timeout'],
  ['lock_timeout', "set local lock_timeout = 1 | begin | set lock_timeout = '120s' | set local lock_timeout = 3 | commit"],
  ['lock_timeout', 'begin | set lock_timeout = 1 | savepoint s | set lock_timeout = 2 | rollback to s | commit | discard all'],
  ['lock_timeout', "set lock_timeout = 1; select nothing | set lock_timeout = 'long' | set lock_timeout = '30d'"],
  ['transaction_read_only', 'set transaction read only | begin read only | select 1 | set transaction read write | rollback'],
  ['transaction_read_only', 'begin | set default_transaction_read_only = yes | commit | begin read write | reset all | rollback'],
  ['transaction_read_only', 'begin | savepoint s | set transaction read only | rollback to s | set transaction_read_only = maybe'],
  ['transaction_isolation', 'begin isolation level serializable, read only | select 1 | set transaction isolation level read committed'],
  ['transaction_isolation', 'begin isolation level read uncommitted | commit and chain | commit | commit and chain | begin nonsense'],
  ['client_min_messages', 'set client_min_messages = WARNING | set client_min_messages = loud | set server_version = 1 | reset nothing'],
  ['DateStyle', 'set datestyle = iso | set session authorization default | savepoint s | select 1; savepoint s'],
])('%s is as in Postgres after each of: %s', async (name, script) => {
  const other = await connect(real.url);
  for (const sql of script.split(' | ')) {
    const steps = async (to: pg.Client) => [
      await ask(sql, to),
      await ask(`show ${name}`, to, 'prepared'),
      // A query would end the time in which the modes of a transaction can change.
      name.startsWith('transaction') || (await ask(`select current_setting('${name}')`, to, 'function')),
    ];
    if (sql === 'discard all') expect(await ask(sql), sql).toEqual(await ask(sql, other));
    else expect(await steps(client), sql).toEqual((await steps(other)).map(withOurDefault));
  }
  await other.end();
});

const withOurDefault = (answer: unknown): unknown => (String(answer) === 'read committed' ? ['repeatable read'] : answer);

test.each([
  'set extra_float_digits = 0',
  "set datestyle = 'ISO, DMY'",
  'set search_path = information_schema',
  'set synchronous_commit = remote_apply',
  "begin; set transaction snapshot '1-1'",
  "select set_config('default_transaction_read_only', 'on', false)",
  "select set_config('jit', 'on', false)",
])('what would not be honoured is refused: %s', async (sql) => {
  expect(await ask(sql)).toBe('0A000');
});

test.each([
  [{ options: '-c default_transaction_read_only=on' }, 'on'],
  [{ default_transaction_read_only: true }, 'on'],
  [{ TimeZone: 'Europe/Berlin', client_encoding: "'utf-8'", DateStyle: 'ISO', extra_float_digits: 2 }, 'off'],
  [{ timezone: 'Europe/Berlin' }, '0A000'],
  [{ options: '-c TimeZone=Europe/Berlin' }, '0A000'],
  [{ client_encoding: 'LATIN1' }, '0A000'],
  [{ options: '-c statement_timeout=soon' }, '22023'],
  [{ options: '-c transaction_read_only=on' }, '55P02'],
  [{ options: '--default-transaction-readonly=on' }, '42704'],
  [{ options: 'default_transaction_read_only=on' }, '42601'],
])('a connection with %j gives %s', async (connection, expected) => {
  const sql = postgres(server.url, { max: 1, connection, onnotice: () => {} });
  const found = await sql`show transaction_read_only`.values().catch((error) => [[error.code]]);
  await sql.end();
  expect(found[0]).toEqual([expected]);
});

test('a statement timeout holds for the next statement in the same text', async () => {
  expect(await ask(`set statement_timeout = 50; ${LONG_QUERY}`)).toBe('57014');
});

test.each([
  ['set idle_session_timeout = 20', '57P05'],
  ['begin; set idle_in_transaction_session_timeout = 20', '25P03'],
])('an idle connection ends after %s', async (sql, code) => {
  const ended = once(client, 'error');
  await ask(sql);
  expect(await ended).toMatchObject([{ code }]);
});
