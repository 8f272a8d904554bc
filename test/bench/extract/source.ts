/** The tables and the peer of the benchmarks that read Postgres. */
import { untilQuiet } from '../host-load.ts';
import type { BenchOptions } from '../main.ts';
import { startPythonPeers } from '../peers/python-peers.ts';

const DLT = { name: 'dlt', library: 'dlt', script: new URL('on-dlt.py', import.meta.url) };

export async function startDlt({ peers, say }: BenchOptions) {
  const [dlt] = (await startPythonPeers(peers, [DLT], say)).peers;
  if (!dlt) throw new Error('give --peers a Python environment with dlt, connectorx and psycopg2');
  return dlt;
}

export async function secondsOf({ quick }: BenchOptions, work: () => Promise<unknown>): Promise<number> {
  if (!quick) await untilQuiet();
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1_000;
}

export const ordersSql = (table: string, rows: number): string => `
  create table ${table} as
  select id::bigint, abs(hashint4(id) % 100000) as customer, 'city ' || abs(hashint4(-id) % 500) as city, (abs(hashint4(id + 7) % 50000) / 100.0)::numeric(12, 2) as amount,
    id % 7 = 0 as is_gift, left(md5(id::text), 16) as reference, timestamptz '2025-01-01' + id * interval '1.37 s' as updated_at
  from generate_series(1, ${rows}) as id;
  alter table ${table} add primary key (id), alter updated_at set not null;
  create index on ${table} (updated_at)`;
