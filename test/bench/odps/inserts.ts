/** `npm run bench -- odps --only inserts`: what an insert and a query cost in a table that single-row inserts fill without a pause. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import postgres from 'postgres';
import { openCluster } from '../../helpers/cluster.ts';
import type { Row } from '../main.ts';

const FEW = 50;
const SAMPLES = 21;

export async function measureInserts(many: number): Promise<Row[]> {
  const cluster = await openCluster({ nodes: 1, together: false });
  const { address, user, passwordFile } = cluster.cluster.info.sql!;
  const sql = postgres(`postgresql://${user}:${(await readFile(passwordFile!, 'utf8')).trim()}@${address}/feitian`, {
    max: 1,
    fetch_types: false,
  });
  const timed = async (work: () => Promise<unknown>): Promise<number> => {
    const startedMs = performance.now();
    await work();
    return performance.now() - startedMs;
  };
  const median = (values: number[]): number => values.sort((a, b) => a - b)[values.length >> 1]!;
  const measure = async (count: number) => {
    await sql.unsafe(`create table t${count} (id int, note text)`);
    const [inserts, queries]: [number[], number[]] = [[], []];
    for (let id = 1; id <= count + SAMPLES; id++) {
      inserts.push(await timed(() => sql.unsafe(`insert into t${count} values (${id}, 'note ${id}')`)));
      const query = async () =>
        assert.equal(Number((await sql.unsafe(`select sum(id) as sum from t${count}`))[0]!.sum), (id * (id + 1)) / 2);
      if (id > count) queries.push(await timed(query));
    }
    return { insert: median(inserts.slice(count)), 'first query': queries[0]!, 'later queries': median(queries) };
  };
  try {
    // The small table comes last, so that a cold process does not flatter the ratio.
    const [large, small] = [await measure(many), await measure(FEW)];
    const ratios = Object.entries(large).map(([name, ms]) => [name, ms / small[name as keyof typeof small]]);
    return [
      { what: `after ${FEW} inserts`, figures: small },
      { what: `after ${many} inserts`, figures: large },
      { what: `Feitian, ${many} / ${FEW}`, figures: Object.fromEntries(ratios) },
    ];
  } finally {
    await sql.end();
    await cluster.stop();
  }
}
