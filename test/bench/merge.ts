/** Small changes of large tables, on the cluster of a plain `feitian up`. `--only` takes `integer`, `uuid`, `scans`, `inserts` and `keys`. */
import { resolve } from 'node:path';
import { openCluster } from '../helpers/cluster.ts';
import type { BenchOptions, Row } from './main.ts';
import { compareInserts } from './merge/inserts.ts';
import { compareKeys } from './merge/keys.ts';
import { compareMerges } from './merge/merges.ts';
import { compareScans } from './merge/scans.ts';

export async function run({
  quick,
  rounds = quick ? 12 : 200,
  only = 'integer,uuid,scans,inserts,keys',
  peers,
  say,
}: BenchOptions): Promise<Row[]> {
  if (!peers) throw new Error('--peers DIR is needed: a Python environment, as test/bench/README.md describes it');
  const [python, scale] = [resolve(peers, 'bin/python'), quick ? 0.05 : 1];
  const test = await openCluster({ together: false, nuwaServers: 3 });
  try {
    const rows: Row[] = [];
    for (const part of only.split(',')) {
      say(`${part} …`);
      if (part === 'scans') rows.push(await compareScans(test, python, scale));
      else if (part === 'keys') rows.push(await compareKeys(test, 1_000_000 * scale));
      else if (part === 'inserts') rows.push(await compareInserts(test, python));
      else rows.push(await compareMerges(test, python, { key: part, rows: 10_000_000 * scale, runs: rounds }));
      say(JSON.stringify(rows.at(-1)));
    }
    return rows;
  } finally {
    await test.stop();
  }
}
