import { expect, it } from 'vitest';
import { sum } from '../../../services/base/sum.ts';
import { outputLines, type TestCluster } from '../../helpers/cluster.ts';
import { pipelines } from '../../helpers/pipelines.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { DAYS, HOUR } from './repair-model.suite.ts';

const schedule = { cron: `0 ${Number(HOUR)} * * *` };
const daily = (table: string) => ({ output: { table, partition: { day: '{date}' } } });

/** The kinds of jobs that the random graphs of repair-model.suite.ts lack. */
const JOBS = {
  intake: { load: query("from '/nightly/sales/{date}.csv'", daily('intake')) },
  totals: {
    sum: query(
      "select coalesce(sum(amount), 0)::int as n from (select amount from intake where day = '{date}' union all select fee from fees where day = '{date}')",
      daily('totals'),
    ),
    latest: query("select '{date}', n from sum", { output: { path: '/nightly/latest', format: 'csv' } }),
  },
  running: {
    add: query(
      "select sum(n)::int as n from (from totals where day = '{date}' union all from running_view where day = '{date-1d}')",
      daily('running'),
    ),
  },
  balance: { book: query("select balance.n + totals.n as n from balance, totals where day = '{date}'", { output: { table: 'balance' } }) },
};

const RATES = `import { sql, table } from 'feitian/pipeline';
  export const config = ${JSON.stringify({ schedule })};
  export async function rates({ date }) {
    const output = { table: 'rates', partition: { day: date } };
    const given = sql\`select rate as n from \${table('/nightly/rates/' + date + '.csv')}\`.with({ checks: { notNull: ['n'] } });
    await given.publish(output).catch(() => sql\`select -1 as n\`.publish(output));
  }`;

export const nightlyModelSuite = (cluster: () => TestCluster) =>
  it('repairs agree with a model over empty days, deleted inputs, running totals, shared outputs and caught failures', {
    timeout: 900_000,
  }, async () => {
    const { sql, put } = shortJobs(cluster);
    const { write, succeed } = pipelines(cluster);
    const random = seededRandom(RUN_SEED);
    const days = DAYS.map((date) => ({ date, sales: 0, fee: 1 + random.int(9), rate: -1, isDeleted: false }));
    type Day = (typeof days)[number];
    const sell = (day: Day, count: number) => {
      const amounts = Array.from({ length: count }, () => 1 + random.int(200));
      // The total of a day whose fees are deleted can't be computed again.
      if (!day.isDeleted) day.sales = sum(amounts);
      return put(`/nightly/sales/${day.date}.csv`, ['amount', ...amounts, ''].join('\n'));
    };
    const quote = (day: Day, rate: number) => {
      day.rate = rate;
      return put(`/nightly/rates/${day.date}.csv`, `currency,rate\nSEK,${rate < 0 ? '' : rate}\n`);
    };
    const backfill = (job: string, from: string, to: string, ...more: string[]) =>
      succeed('job', 'backfill', job, '--from', from, '--to', to, '--at-once', '3', '--wait', ...more);
    const repair = (job: string, ...more: string[]) =>
      backfill(job, DAYS[0]!, DAYS.at(-1)!, '--only', 'failed,missing,stale,unknown', '--downstream', ...more);

    for (const table of ['fees (fee int', 'running (n int']) await sql(`create table ${table}, day date) partitioned by (day)`);
    await sql('create view running_view as from running');
    await sql('create table balance as select 0 as n');
    // One day has rows, or a correction would give the column its type. The readers of the other days would then need a second repair.
    const filled = random.int(days.length);
    for (const [i, day] of days.entries())
      await Promise.all([
        sell(day, i === filled ? 2 : random.int(3)),
        quote(day, -1),
        sql(`insert into fees values (${day.fee}, '${day.date}')`),
      ]);
    for (const [name, tasks] of Object.entries(JOBS))
      await succeed('job', 'apply', await write(`${name}.json`, JSON.stringify({ name, schedule, tasks })));
    await succeed('pipeline', 'deploy', await write('rates.ts', RATES));
    for (const job of [...Object.keys(JOBS), 'rates']) await backfill(job, DAYS[0]!, DAYS.at(-1)!);
    const booked = sum(days.map(({ sales, fee }) => sales + fee));

    async function compare(change: string): Promise<void> {
      const read = async (from: string) => (await sql(`select n from ${from}`)).map(Number);
      const totals = days.map(({ sales, fee }) => sales + fee);
      expect(await read('totals order by day'), change).toEqual(totals);
      expect(await read('running order by day'), change).toEqual(totals.map((_, i) => sum(totals.slice(0, i + 1))));
      expect(await read('rates order by day'), change).toEqual(days.map(({ rate }) => rate));
      expect(await read('balance'), change).toEqual([booked]);
      expect(await outputLines(cluster().pangu, '/nightly/latest'), change).toContain(`${DAYS.at(-1)},${totals.at(-1)}`);
    }
    await compare('the first runs');

    const oldDay = () =>
      days
        .slice(0, -1)
        .filter(({ isDeleted }) => !isDeleted)
        .at(-random.int(2))!;
    const changes: Record<string, (day: Day) => Promise<unknown>> = {
      'a corrected day': (day) => sell(day, 2).then(() => repair('intake', '--yes')),
      'an emptied day': (day) => sell(day, 0).then(() => repair('intake', '--yes')),
      'a corrected rate': (day) => quote(day, random.int(20)).then(() => repair('rates', '--yes')),
      'a broken rate': (day) => quote(day, -1).then(() => repair('rates', '--yes')),
      'a plain backfill of an old day': () => {
        const { date } = oldDay();
        return backfill('totals', date, date);
      },
      'deleted fees': async () => {
        const day = Object.assign(oldDay(), { isDeleted: true });
        await sql(`delete from fees where day = '${day.date}'`);
        expect((await repair('intake', '--yes')).notes.join()).toContain(
          `totals ${day.date} is left out: fees (day = ${day.date}) is gone`,
        );
      },
    };
    for (const left = Object.keys(changes); left.length > 0; ) {
      const [change, day] = [left.splice(random.int(left.length), 1)[0]!, days[random.int(days.length)]!];
      await changes[change]!(day);
      await compare(`${change}, ${day.date}`);
    }
    expect((await repair('intake', '--dry-run')).runs).toEqual([]);
  });
