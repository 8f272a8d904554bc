import { expect, it } from 'vitest';
import { sum } from '../../../services/base/sum.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { heldJobs } from '../../helpers/held-jobs.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../helpers/seeds.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';

/** The numbers in two tables, and in two partitions of a third. */
type State = Record<'a' | 'b' | 'x' | 'y', number[]>;
type Part = keyof State;

interface Operation {
  name: string;
  apply(state: State): State;
  /** Reads its input. @returns a function that commits it, and tells whether that has succeeded */
  begin(): Promise<() => Promise<boolean>>;
}

const PARTS = ['a', 'b', 'x', 'y'] as const;
const MODULUS = 100_003;
const textOf = (state: State): string => JSON.stringify(PARTS.map((part) => state[part].toSorted((a, b) => a - b)));

const hasSerialOrder = (state: State, left: Operation[], end: string): boolean =>
  left.length === 0 ? textOf(state) === end : left.some((next, i) => hasSerialOrder(next.apply(state), left.toSpliced(i, 1), end));

export const serialOrderSuite = (cluster: () => TestCluster) =>
  it.each(Array.from({ length: seeds(8) }, (_, round) => round))(
    'overlapping jobs, pipelines, statements and merges of files end as in some serial order: round %i',
    { timeout: 300_000 },
    async (round) => {
      const { sql } = shortJobs(cluster);
      const { holdJob, holdPipeline } = heldJobs(cluster);
      const random = seededRandom(RUN_SEED + round);
      const pick = <T>(all: readonly T[]): T => all[random.int(all.length)]!;
      const tableOf = (part: Part) => `serial_${round}_${part < 'x' ? part : 'parts'}`;
      const rowsOf = (part: Part) => `${tableOf(part)} where part = '${part}'`;
      const outputOf = (part: Part) => ({ table: tableOf(part), ...(part >= 'x' && { partition: { part } }) });

      /** Replaces a part by its own rows or those of its sibling, and mixes in the sum of one of them. */
      function rewrite(to: Part, by: 'job' | 'pipeline'): Operation {
        const pair = [to, to, PARTS[PARTS.indexOf(to) ^ 1]!];
        const [from, added, factor] = [pick(pair), pick(pair), 2 + random.int(50)];
        const text = `select ((n * ${factor} + (select coalesce(sum(n), 0) from ${rowsOf(added)})) % ${MODULUS})::int as n, '${to}' as part from ${rowsOf(from)}`;
        return {
          name: `${by}: ${to} = ${from} * ${factor} + sum(${added})`,
          apply: (state) => ({ ...state, [to]: state[from].map((n) => (n * factor + sum(state[added])) % MODULUS) }),
          async begin() {
            if (by === 'job') {
              const { finish } = await holdJob({ rewrite: query(text, { output: outputOf(to) }) });
              return () => finish().then(() => true);
            }
            const { finish } = await holdPipeline(
              `const rows = await sql\`${text}\`; HOLD; await rows.publish(${JSON.stringify(outputOf(to))});`,
            );
            return async () => {
              const { code, stderr } = await finish();
              if (code !== 0) expect(stderr).toContain('Conflict');
              return code === 0;
            };
          },
        };
      }

      function statement(part: Part): Operation {
        const value = 1 + random.int(1_000);
        const [name, change] = pick<[string, (numbers: number[]) => number[]]>([
          [`insert into ${tableOf(part)} values (${value}, '${part}')`, (numbers) => [...numbers, value]],
          [`update ${tableOf(part)} set n = n + ${value} where part = '${part}'`, (numbers) => numbers.map((n) => n + value)],
          [`delete from ${rowsOf(part)} and n % 3 = 0`, (numbers) => numbers.filter((n) => n % 3 !== 0)],
        ]);
        return { name, apply: (state) => ({ ...state, [part]: change(state[part]) }), begin: async () => () => sql(name).then(() => true) };
      }

      const mergeFiles = (part: Part): Operation => ({
        name: `merge the files of ${part}`,
        apply: (state) => state,
        begin: async () => async () => {
          const table = tableOf(part);
          const merge = await cluster().temporal.workflow.start('odpsCompact', {
            workflowId: `merge-${table}`,
            taskQueue: 'feitian',
            args: [{ table }],
          });
          const hasMerged = async () => (await merge.fetchHistory()).events!.some((event) => event.activityTaskCompletedEventAttributes);
          await expect.poll(hasMerged, { timeout: 60_000 }).toBe(true);
          return true;
        },
      });

      const busiest = pick(PARTS);
      const somePart = () => pick([busiest, busiest, PARTS[PARTS.indexOf(busiest) ^ 1]!, pick(PARTS)]);
      const start: State = { a: [1], b: [2], x: [4], y: [5], [busiest]: Array.from({ length: 16 }, (_, i) => i) };
      for (const part of PARTS) {
        await sql(`create table if not exists ${tableOf(part)} (n int, part text) ${part < 'x' ? '' : 'partitioned by (part)'}`);
        for (const n of start[part]) await sql(`insert into ${tableOf(part)} values (${n}, '${part}')`);
      }

      const waiting = [
        ...(['job', 'job', 'job', 'pipeline'] as const).map((by) => rewrite(somePart(), by)),
        ...[busiest, somePart(), somePart()].map(statement),
        mergeFiles(busiest),
      ];
      const open: (() => Promise<void>)[] = [];
      const succeeded: Operation[] = [];
      while (waiting.length + open.length > 0) {
        if (waiting.length > 0 && (open.length === 0 || random.int(3) > 0)) {
          const next = waiting.splice(random.int(waiting.length), 1)[0]!;
          const commit = await next.begin();
          open.push(async () => void ((await commit()) && succeeded.push(next)));
        } else await Promise.all(open.splice(random.int(open.length), 1 + random.int(2)).map((commit) => commit()));
      }

      const end = { ...start };
      for (const part of PARTS) end[part] = (await sql(`select n from ${rowsOf(part)}`)).map(Number);
      expect(hasSerialOrder(start, succeeded, textOf(end)), [textOf(end), ...succeeded.map(({ name }) => name)].join('\n')).toBe(true);
    },
  );
