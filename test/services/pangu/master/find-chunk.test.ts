import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { rows } from '../../../../services/base/database.ts';
import type { CallContext } from '../../../../services/kuafu/contract.ts';
import { masterHandlers } from '../../../../services/pangu/master/handlers.ts';
import { Tickets } from '../../../../services/pangu/tickets.ts';
import { type TestMetadata, withMetadata } from '../../../helpers/pangu-metadata.ts';

let metadata: TestMetadata;
const tickets = new Tickets();
const call = { caller: { name: 'backup', token: 'of-backup' } } as CallContext;

beforeAll(async () => {
  metadata = await withMetadata();
  tickets.setKeys([{ id: 'day-1', secret: new Uint8Array(32) }], 'day-1');
});
afterAll(() => metadata?.stop());

test('a chunk is found with a ticket to read it, also when its file is gone, until nothing is left of it', async () => {
  const { db } = metadata.context;
  const { findChunk } = masterHandlers({ ...metadata.context, tickets });
  const file = await metadata.file('/a', { length: 10 });
  const [row] = await rows<{ id: string }>(db, sql`select id from pangu.chunks where file = ${file}`);
  const chunk = row!.id;

  const found = await findChunk({ chunk }, call);
  expect(found).toMatchObject({ chunk, kind: 'append', length: 10, version: 0 });
  expect(found.replicas).toHaveLength(3);
  const claim = { chunk, token: 'of-backup' };
  expect(tickets.problem(found.ticket, { ...claim, operation: 'read' }, Date.now())).toBeUndefined();
  expect(tickets.problem(found.ticket, { ...claim, operation: 'write' }, Date.now())).toBeDefined();

  await db.execute(
    sql`with gone as (delete from pangu.replicas returning chunk, node) insert into pangu.garbage (chunk, node) select chunk, node from gone`,
  );
  await db.execute(sql`delete from pangu.chunks`);
  const left = await findChunk({ chunk }, call);
  expect(left).toEqual({ chunk, version: 0, stamp: 0, ticket: expect.any(String), replicas: expect.any(Array) });
  expect(left.replicas).toHaveLength(3);

  await db.execute(sql`delete from pangu.garbage`);
  await expect(findChunk({ chunk }, call)).rejects.toMatchObject({ code: 'ENOENT', details: { chunk } });
});
