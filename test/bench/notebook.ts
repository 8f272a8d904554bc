/** A million rows go in and out through the Python package, beside `fs put` and `fs get` of their Parquet file. */
import { openCluster } from '../helpers/cluster.ts';
import { openNotebook } from '../helpers/notebook.ts';
import { COMMAND } from '../infra/feitian.ts';
import { untilQuiet } from './host-load.ts';
import type { BenchOptions, Row } from './main.ts';
import { median } from './nuwa/rounds.ts';

const setUp = (rows: number): string => `import feitian, numpy, pandas, subprocess, time
r = numpy.random.default_rng(1)
frame = pandas.DataFrame({
    'id': r.permutation(${rows}),
    'at': pandas.Timestamp('2026-01-01') + pandas.to_timedelta(r.integers(0, 3 * 10**7, ${rows}), 's'),
    'city': r.choice(['Ulm', 'Köln', '杭州', None], ${rows}),
    'note': [r.bytes(n).hex() for n in r.integers(0, 20, ${rows})],
    'amount': numpy.where(r.random(${rows}) < 0.1, numpy.nan, r.random(${rows})),
})
frame.to_parquet('rows.parquet')
cluster = feitian.connect()
fs = lambda *args: subprocess.run([*${JSON.stringify([process.execPath, COMMAND])}, 'fs', *args], check=True, capture_output=True)`;

export async function run({ quick, rounds = quick ? 1 : 5, scale = quick ? 0.1 : 1 }: BenchOptions): Promise<Row[]> {
  const test = await openCluster({ together: false });
  const notebook = await openNotebook(test.dir, { FEITIAN_DIR: test.dir });
  async function secondsOf(code: string): Promise<number> {
    await untilQuiet();
    return Number(await notebook.printed(`start = time.perf_counter()\n${code}\nprint(time.perf_counter() - start)`));
  }
  try {
    await notebook.printed(setUp(1e6 * scale));
    const rows: Row[] = [];
    for (const [what, ours, peer] of [
      ['in', "cluster.write('t', frame)", "fs('put', 'rows.parquet', '/ROUND.parquet')"],
      ['out', `assert len(cluster.sql('from t')) == len(frame)`, "fs('get', '/ROUND.parquet', 'ROUND.parquet')"],
    ] as const) {
      const pairs: number[][] = [];
      for (let round = 0; round < rounds; round++)
        pairs.push([await secondsOf(ours), await secondsOf(peer.replaceAll('ROUND', `${round}`))]);
      const [python, fs] = [0, 1].map((i) => median(pairs.map((pair) => pair[i]!))) as [number, number];
      rows.push({ what, figures: { 'Python, s': python, 'fs, s': fs, ratio: python / fs } });
    }
    return rows;
  } finally {
    await Promise.all([notebook.close(), test.stop()]);
  }
}
