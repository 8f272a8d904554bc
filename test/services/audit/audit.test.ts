import { appendFileSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sql } from 'drizzle-orm';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { migrateDatabase } from '../../../infra/database.ts';
import { type AuditQuery, type AuditRecord, LOGIN, type StoredRecord, WINDOW_MS } from '../../../services/audit/contract.ts';
import { ANONYMOUS_LIMITS, IDENTIFIED_LIMITS, lossOf } from '../../../services/audit/core/budget.ts';
import { BUFFERED_MAX, RecordBuffer } from '../../../services/audit/core/record-buffer.ts';
import { forgetOld } from '../../../services/audit/forget-old.ts';
import { append } from '../../../services/audit/ops/append.ts';
import { list } from '../../../services/audit/ops/list.ts';
import { setRetention } from '../../../services/audit/ops/retention.ts';
import { openAuditWriter, type WriterOptions } from '../../../services/audit/writer.ts';
import { type OpenDatabase, openDatabase } from '../../../services/base/database.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { type Caller, NOBODY } from '../../../services/kuafu/guard-contract.ts';
import { eventually } from '../../helpers/eventually.ts';
import { ManualClock } from '../../helpers/manual-clock.ts';
import { type TestPostgres, withPostgres } from '../../helpers/postgres.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';

const ADMIN: Caller = { ...NOBODY, name: 'user/admin', refusal: () => undefined };
const ALICE = { user: 'user/alice', key: 'a' };
let postgres: TestPostgres;
let database: OpenDatabase;
let directory: string;
let clock: ManualClock;

beforeAll(async () => {
  postgres = await withPostgres();
  await migrateDatabase(postgres.url);
  database = openDatabase(postgres.url, { connectionsMax: 1 });
});
afterAll(() => database.close().then(postgres.stop));
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'feitian-test-audit-'));
  clock = new ManualClock(Date.UTC(2026, 0));
  await database.db.execute(sql`truncate audit.records`);
});
afterEach(() => rmSync(directory, { recursive: true }));

const store = (records: AuditRecord[]) => append(database.db, records, 'service/test');
const open = (options: Partial<WriterOptions> = {}) => openAuditWriter({ directory, send: store, clock, log: silentLogger, ...options });
const eventsIn = (records: readonly AuditRecord[]): number => records.reduce((sum, { count }) => sum + count, 0);

/** Reads in small pages, oldest first. */
async function read(query: Partial<AuditQuery> = {}, caller = ADMIN): Promise<StoredRecord[]> {
  const page = await list(database.db, 'local', { sinceMs: 0, limit: 20, ...query }, caller);
  return page.length === 0 ? [] : [...(await read({ ...query, before: page.at(-1) }, caller)), ...page.reverse()];
}

const untilSent = (): Promise<void> =>
  eventually(() => {
    clock.advance(1_000);
    expect(readdirSync(directory)).toEqual([]);
  });

test('each event is counted once, although requests and replies are lost and processes restart', async () => {
  const random = seededRandom(RUN_SEED);
  const send = async (records: AuditRecord[]): Promise<void> => {
    const fate = random.int(3);
    if (fate > 0) await store(records);
    if (fate < 2) throw new Error('cut');
  };
  const model = new Map<string, number>();
  let writer = open({ send });
  for (let step = 0; step < 1_000; step++) {
    const resource = `table-${random.int(5)}`;
    writer.record('sql', ALICE, { action: 'insert', resource });
    model.set(resource, (model.get(resource) ?? 0) + 1);
    clock.advance(random.int(600));
    if (random.int(4) === 0) await database.db.execute(sql`select 1`);
    if (random.int(40) === 0) writer = await writer.close().then(() => open({ send }));
  }
  await untilSent();
  const records = await read();
  for (const [resource, count] of model) expect(eventsIn(records.filter((each) => each.resource === resource))).toBe(count);
  expect(clock.sleeping, 'an idle writer has no timer').toBe(0);
});

test('records outlive their process and a crash of Postgres, and a damaged one is reported as lost', async () => {
  // This writer's clock stands still, so it never sends.
  open({ clock: new ManualClock(1) }).record('sql', ALICE, { action: 'drop table' });
  appendFileSync(join(directory, readdirSync(directory)[0]!), '{"id":"to');
  await postgres.kill();
  await new Promise<void>((tried) => {
    open({ send: (records) => store(records).finally(tried) });
    clock.advance(1_000);
  });
  await postgres.start();
  await untilSent();
  expect(await read({ user: 'alice' })).toMatchObject([{ action: 'drop table' }, { outcome: 'lost', count: 1 }]);
});

test('a disk that takes no journal stops no record', async () => {
  appendFileSync(join(directory, 'file'), '');
  const writer = open({ directory: join(directory, 'file', 'below') });
  writer.record('sql', ALICE, { action: LOGIN });
  await writer.close();
  expect(await read()).toHaveLength(1);
});

test('a flood of refused logins leaves few records, and hides nothing of the user whom it names', async () => {
  const writer = open();
  for (let i = 0; i < 10_000; i++)
    writer.record('s3', { ...ALICE, address: `${i}` }, { action: LOGIN, resource: 'x'.repeat(999), refusal: 'no' });
  writer.record('s3', ALICE, { action: 's3:DeleteBucket', refusal: 'no' });
  await writer.close();
  const records = await read({ user: 'alice' });
  const { perWindow, characters } = ANONYMOUS_LIMITS;
  expect(records[0]!.resource).toHaveLength(characters + 1);
  expect(records.slice(perWindow)).toMatchObject([{ outcome: 'lost', count: 10_000 - perWindow }, { action: 's3:DeleteBucket' }]);
});

test('a long outage fills the buffer only to its limit, and the rest is counted as lost', () => {
  const buffer = new RecordBuffer('writer');
  const [minutes, perMinute] = [7, IDENTIFIED_LIMITS.perWindow + 10];
  for (let minute = 0; minute < minutes; minute++)
    for (let i = 0; i < perMinute; i++) buffer.add({ ...lossOf(''), ...ALICE, outcome: 'allowed', resource: `${i}` }, minute * WINDOW_MS);
  expect(buffer.size).toBeLessThanOrEqual(BUFFERED_MAX + minutes);
  expect(eventsIn(buffer.unsent())).toBe(minutes * perMinute);
  expect(buffer.unsent().find(({ outcome }) => outcome === 'lost')).toMatchObject({ ...ALICE, count: 10 });
});

test('old records are deleted silently, and surplus ones with a notice', async () => {
  const record = (atMs: number): AuditRecord => ({ ...lossOf(''), outcome: 'allowed', id: `${atMs}`, atMs, lastAtMs: atMs, count: 2 });
  await store([99, 100].map((atMs) => ({ ...record(atMs), ...ALICE })));
  await store(Array.from({ length: ANONYMOUS_LIMITS.stored + 3 }, (_, i) => record(200 + i)));
  await setRetention(database.db, 1);
  await forgetOld(database.db, 86_400_100);
  expect(await read({ user: 'alice' })).toMatchObject([{ atMs: 100 }, { outcome: 'lost', count: 6 }]);
  expect(await read({ before: { atMs: 204, id: '' } })).toMatchObject([{ atMs: 100 }, { atMs: 203 }]);
});

test("users' text stays text, and --since finds a record by its last event", async () => {
  const writer = open();
  const text = `'); drop table audit.records; --\n"\\u0000 $1 表😀`;
  for (const ms of [0, 500]) {
    clock.advance(ms);
    writer.record('s3', ALICE, { action: 'put', resource: `${text}\0\ud800` });
  }
  await writer.close();
  expect(await read({ sinceMs: clock.nowMs() })).toMatchObject([{ resource: `${text}\ufffd\ufffd`, count: 2 }]);
  for (const query of [{ user: text }, { user: '%' }, { sinceMs: clock.nowMs() + 1 }, { onlyRefused: true }])
    expect(await read(query)).toEqual([]);
});

test('a user reads only their own records, without reasons, and a delegated key only its own', async () => {
  const writer = open();
  for (const actor of [
    ALICE,
    { ...ALICE, key: 'lent' },
    { user: 'attempt/x', owner: 'user/alice', key: 'renamed' },
    { user: 'user/alice2', key: 'other' },
  ])
    writer.record('rpc', actor, { action: 'open', refusal: 'a hidden path' });
  await writer.close();
  const alice = { ...NOBODY, name: 'user/alice', key: 'a' };
  expect(await read({}, alice)).toMatchObject(['a', 'lent', 'renamed'].map((key) => ({ key, reason: '' })));
  expect(await read({ user: 'alice' }, { ...alice, key: 'lent', isDelegated: true })).toMatchObject([{ key: 'lent' }]);
  await expect(read({ user: 'alice2' }, alice)).rejects.toMatchObject({ code: 'PermissionDenied' });
});
