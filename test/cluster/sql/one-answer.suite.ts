import { type DuckDBConnection, DuckDBInstance } from '@duckdb/node-api';
import { beforeAll, describe, expect, it } from 'vitest';
import { outputLines, type TestCluster } from '../../helpers/cluster.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../helpers/seeds.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';

const COLUMNS = 'id, amount, sold';
const rows = (count: number, salt: number): string =>
  `select range % 23 as id, (hash(range, ${salt}) % 120)::bigint as amount, timestamptz '2026-12-25 00:00:00+00' + to_minutes(range * 397 % 20000) as sold from range(${count})`;

const VIEWS = [
  `create view staged as with source as (from orders), renamed as (select ${COLUMNS}, day as booked from source) from renamed`,
  'create view mart.large as from staged where amount > 9',
];

/** Relations with the columns `COLUMNS`: as Feitian names them, and as the peer does if that differs. */
const RELATIONS: [string, string?][] = [
  ['orders'],
  ["orders where day = '2027-01-01'"],
  ["staged where booked between '2026-12-30' and '2027-01-02'"],
  ["mart.large where booked >= '2027-01-01'"],
  ['orders at (version => 2)', 'first_orders'],
  ['northern', "sales where region = 'north'"],
  ...['header.csv', 'nothing.json', 'none.parquet'].map((file): [string, string] => [
    `'pangu://local/empty/${file}'`,
    'orders where false',
  ]),
];

const KEYS: [string, string?][] = [
  ['sold::date'],
  ['year(sold) * 100 + week(sold)'],
  ["date_trunc('week', sold)"],
  ['hour(sold + interval 6 month)'],
  ["to_char(sold, 'YYYY-MM Dy')", "strftime(sold, '%Y-%m %a')"],
  ['bucket(amount)', 'amount // 25'],
  ["upper('i' || id % 3)"],
];

const SHAPES = [
  (other: string) => `from main union all by name from ${other}`,
  (other: string) => `select main.* replace (coalesce(other.amount, main.amount) as amount) from main left join ${other} other using (id)`,
  (other: string) => `from main anti join ${other} other using (id, amount)`,
];

/** The peer is a plain DuckDB in UTC, in which every input is a table with the right types. */
export function oneAnswerSuite(cluster: () => TestCluster, host: Record<string, string>): void {
  const { sql, run, put } = shortJobs(cluster);

  describe('a generated query gives the rows of a plain DuckDB', () => {
    let peer: DuckDBConnection;
    beforeAll(async () => {
      peer = await (await DuckDBInstance.create()).connect();
      await peer.run(`set TimeZone = 'UTC'; set Calendar = 'gregorian'; create table first_orders as ${rows(40, 7)}`);
      const create = 'create table orders (id bigint, amount bigint, sold timestamptz, day date)';
      await Promise.all([sql(`${create} partitioned by (day)`), peer.run(create)]);
      const inserts = [7, 11].map((salt) => `insert into orders select *, sold::date from (${rows(40, salt)})`);
      for (const statement of [...inserts, 'create schema mart', ...VIEWS]) await Promise.all([sql(statement), peer.run(statement)]);
      await peer.run('create table sales (id bigint, amount bigint, sold timestamptz, region text)');
      for (const [i, region] of ['north', 'south', null].entries()) {
        await sql(`copy (${rows(900, 13 + i)}) to 'pangu://local/sales/region=${region ?? ''}/sales.parquet'`);
        await peer.run(`insert into sales select *, $1 from (${rows(900, 13 + i)})`, [region]);
      }
      const untyped = "select '' as id, '' as amount, '' as sold";
      await sql(`copy (${untyped}, '' as other limit 0) to 'pangu://local/sales/region=east/sales.parquet'`);
      await sql(`copy (${untyped} limit 0) to 'pangu://local/empty/none.parquet'`);
      await Promise.all([put('/empty/header.csv', 'id,amount,sold\n'), put('/empty/nothing.json', '[]')]);
      await sql("create view northern as from 'pangu://local/sales' where region = 'north'");
      await sql('create function bucket(n bigint) returns bigint language python as $$\ndef bucket(n): return n // 25\n$$');
    });

    // Each round has another relation and key, so that a full run has all of them.
    it.each(Array.from({ length: seeds(27) }, (_, round) => RUN_SEED + round))(
      'in `feitian sql`, in one task and in stages: %i',
      async (seed) => {
        const random = seededRandom(seed);
        const [relation, key, shape] = [
          RELATIONS[seed % RELATIONS.length]!,
          KEYS[seed % KEYS.length]!,
          SHAPES[Math.floor(seed / RELATIONS.length) % SHAPES.length]!,
        ];
        const condition = `amount > ${random.int(20)} ${['', "and region is distinct from 'south'"][random.int(2)]}`;
        const textFor = (sales: string, at: 0 | -1): string =>
          `with main as (from ${sales} where ${condition})
         select concat_ws('|', key, region, n, total, most) as line from (
           select ${key.at(at)} as key, region, count(*) as n, sum(amount) as total, max(amount) as most
           from (${shape(`(select ${COLUMNS} from ${relation.at(at)})`)}) group by all)`;
        const expected = ['line', ...(await peer.runAndReadAll(textFor('sales', -1))).getRows().map(String)].sort();
        const text = textFor("'pangu://local/sales'", 0);

        const { stdout, stderr } = await feitian(['sql', '--csv', '-e', text], { FEITIAN_DIR: cluster().dir, ...host });
        expect(stdout.trim().split('\n').sort(), text + stderr).toEqual(expected);
        const output = (name: string) => ({ output: { path: `/answers/${name}`, format: 'csv' } });
        const source = { filePattern: 'pangu://local/sales', format: 'parquet', splitBytes: 1_024 };
        const { tasks } = await run(
          { whole: query(text, output('whole')), split: query(textFor('input', 0), output('split')) },
          { pipes: [{ source, destination: { accessPoint: 'split:input' } }] },
        );
        for (const name of ['whole', 'split'])
          expect(await outputLines(cluster().pangu, `/answers/${name}`), `${name}: ${text}`).toEqual(expected);
        expect(Object.keys(tasks).join(), text).toContain('split.s');
      },
    );
  });
}
