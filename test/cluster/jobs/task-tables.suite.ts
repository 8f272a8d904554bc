import { describe, expect, it } from 'vitest';
import { failureOf, outputLines, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { stepsOf } from '../../helpers/history-steps.ts';
import { sh, shortJobs } from '../../helpers/short-jobs.ts';

export const taskTablesSuite = (cluster: () => TestCluster) =>
  describe.concurrent('tables between tasks', () => {
    const { start, run, fail, sql, exists, why } = shortJobs(cluster);
    const write = (path: string, text: string) => cluster().pangu.writeFile(path, text, { parents: true });
    const numbers = (count: number) => ({ run: { sql: `select range as id, range % 3 as bucket from range(${count})` } });

    it('SQL names earlier tasks, files and SQL tables, with and without a schema', async () => {
      await write('/named/labels.csv', 'bucket;label\n0;none\n1;one\n2;two\n');
      await sql('create schema named');
      await sql('create table named.weights as select range as bucket, (range + 0.5)::decimal(4,2) as weight from range(3)');
      const { values } = await run({
        'all-numbers': numbers(10),
        joined: {
          run: {
            sql: `with labels as (from '/named/labels.csv')
              select label, sum(id) as total, any_value(named.weights.weight) as weight, typeof(total) as type
              from "all-numbers" join labels using (bucket) join named.weights using (bucket) group by label order by label`,
          },
          result: true,
        },
        wide: { run: { sql: 'pivot joined on label using first(total) group by type' }, result: true },
        text: { run: { sql: "select max(bucket) as bucket from read_csv('/named/labels.csv', types = {bucket: 'text'})" }, result: true },
      });
      expect(values).toEqual({
        joined: [
          { label: 'none', total: 18, weight: 0.5, type: 'HUGEINT' },
          { label: 'one', total: 12, weight: 1.5, type: 'HUGEINT' },
          { label: 'two', total: 15, weight: 2.5, type: 'HUGEINT' },
        ],
        wide: [{ type: 'HUGEINT', none: 18, one: 12, two: 15 }],
        text: [{ bucket: '2' }],
      });
    });

    it('a step that the workflow plans itself gets the same input as one that an activity plans', async () => {
      const source = { run: { sql: "select 1::hugeint as n, null as nothing, [date '2026-01-31'] as days, 'é' as text" } };
      const cat = { run: sh('cat >&2', { stdin: 'json' }), input: 'source' };
      const handle = await start({ source, step: cat, skippable: { ...cat, needs: ['step'], cache: true } }, { name: 'steps' });
      await resultOf(handle);
      const scheduled = (await handle.fetchHistory()).events!.flatMap((event) => event.activityTaskScheduledEventAttributes ?? []);
      const inputsOf = (name: string) =>
        scheduled
          .filter(({ activityType }) => activityType!.name === name)
          .map(({ input }) => JSON.parse(String(input!.payloads![0]!.data)));
      expect((await stepsOf(handle)).filter((name) => /Deferred|Batch/.test(name))).toEqual([
        'runBatch',
        'runBatch',
        'planDeferredTask',
        'runBatch',
      ]);
      const [, step, skippable] = inputsOf('runBatch');
      expect(step.input).toEqual(skippable.input);
    });

    it('a wrong column, table or destination fails the job before anything runs', async () => {
      await sql('create table narrow (id bigint)');
      const first = { run: sh('exit 1') };
      const cases = [
        [{ later: { run: { sql: 'select buckt from numbers' } } }, /tasks\.later\.run\.sql: .*"buckt" not found/],
        [{ later: { run: { sql: 'from numbrs' } } }, /there is no earlier task and no SQL table "numbrs"/],
        [{ later: { run: { sql: 'from numbers' }, checks: { unique: ['key'] } } }, /tasks\.later\.checks: .*"key" not found/],
        [{ later: { run: { sql: 'from numbers' }, output: { table: 'narrow' } } }, /tasks\.later\.output: .*bucket/],
        [{ later: { run: sh('true'), secrets: ['NOT_SET'] } }, /no secret NOT_SET; set it with: feitian secret set NOT_SET/],
      ] as const;
      for (const [tasks, message] of cases) {
        const handle = await start({ first, numbers: numbers(3), ...tasks });
        expect((await failureOf(handle)).message).toMatch(message);
        expect((await progressOf(handle)).tasks.first).toMatchObject({ running: 0, failedAttempts: 0 });
      }
    });

    it('a note names the columns of a SQL table that the rows lack', async () => {
      await sql('create table wider (ID bigint, bucket bigint, total int, day date) partitioned by (day)');
      const handle = await start({ numbers: { ...numbers(1), output: { table: 'wider', partition: { day: '2026-01-01' } } } });
      await resultOf(handle);
      expect((await progressOf(handle)).notes).toEqual([
        'numbers: the rows lack columns of the table wider, which get their default or null: total',
      ]);
    });

    it('forEach keeps the types of the rows of a task', { timeout: 300_000 }, async () => {
      const row = `select 9007199254740993 as id, date '2026-01-01' as day, 1.50 as price, 0.5::float as share, 'nan'::double as nan, true as yes,
        null::date as nothing, timestamptz '2026-01-02 03:04:05.5+00' as moment, timestamp '2026-01-02 03:04:05' as local, time '03:04:05.25' as clock,
        [{'n': 2::hugeint}, null] as nested, map {'a': 1.0} as prices, 'it''s' as word`;
      const names = ['id', 'day', 'price', 'share', 'nan', 'yes', 'nothing', 'moment', 'local', 'clock', 'nested', 'prices', 'word'];
      const isSame = names.map((name) => `$${name} is not distinct from "${name}" and typeof($${name}) = typeof("${name}")`).join(' and ');
      const files = {
        'requirements.txt': 'pyarrow\n',
        'each.py': `def show(**values): return [{'text': ' '.join(f'{type(v).__name__}:{v}' for v in values.values())}]`,
        'each.ts': `import { inspect } from 'node:util';
          export const show = (values) => [{ text: inspect(Object.values(values), { breakLength: Infinity, compact: true }), empty: {} }];`,
      };
      const each = (program: object) => ({ run: program, forEach: 'first', result: true });
      const query = each({ sql: `select ${isSame} as same from first` });
      const functions = { python: each({ python: 'each.py#show' }), typescript: each({ typescript: 'each.ts#show' }) };
      const { values } = await run({ first: { run: { sql: row } }, query, ...functions }, { files });
      expect(values!.query).toEqual([{ same: true }]);
      expect(values!.python![0]!.text).toBe(
        'int:9007199254740993 date:2026-01-01 Decimal:1.50 float:0.5 float:nan bool:True NoneType:None datetime:2026-01-02 03:04:05.500000+00:00 ' +
          "datetime:2026-01-02 03:04:05 time:03:04:05.250000 list:[{'n': 2}, None] dict:{'a': Decimal('1.0')} str:it's",
      );
      expect(values!.typescript).toEqual([
        {
          text:
            "[ 9007199254740993n, '2026-01-01', '1.50', 0.5, NaN, true, null, '2026-01-02T03:04:05.5Z', '2026-01-02T03:04:05', '03:04:05.25', " +
            `[ { n: 2 }, null ], Map(1) { 'a' => '1.0' }, "it's" ]`,
          empty: {},
        },
      ]);
      const refused = await fail({ first: { run: { sql: 'select interval 1 day as span' } }, query: each({ sql: 'select $span' }) });
      expect(refused.message).toContain('the INTERVAL in the column "span"');
    });

    it('a failed check publishes nothing and starts no reader', async () => {
      const handle = await start({
        numbers: {
          ...numbers(7),
          checks: { unique: ['bucket'], notNull: ['id'], rowsMin: 1, rowsMax: 5, sql: 'select id from numbers where id > 5;' },
          output: { table: 'unchecked' },
        },
        reader: { run: { sql: 'from numbers' }, output: '/unchecked' },
      });
      expect(await failureOf(handle)).toMatchObject({
        type: 'CheckFailed',
        message: [
          'numbers has failed its checks: rowsMax 5: the number of rows is 7',
          'sql: rows that the query returns: 1',
          'unique bucket: keys that occur more than once: 3',
        ].join('\n'),
      });
      expect((await progressOf(handle)).tasks.reader!.done).toBe(0);
      expect(await exists('/unchecked')).toBe(false);
      await expect(sql('from unchecked')).rejects.toMatchObject({ code: 'UnknownTable' });
    });

    it('running a date again replaces its partition and its directory, and nothing else', async () => {
      const day = (date: string, count: number) =>
        run(
          {
            numbers: { ...numbers(count), output: { table: 'daily', partition: { day: '{date-1d}' } } },
            count: { run: { sql: 'select count(*) as n from numbers' }, output: { path: '/daily/{date}', format: 'csv' } },
          },
          { date },
        );
      await Promise.all([day('2026-03-01', 5), day('2026-03-02', 4)]);
      expect((await day('2026-03-01', 2)).tables).toEqual([{ table: 'daily', partition: { day: '2026-02-28' }, rows: 2 }]);
      expect(await sql('select day, count(*)::int from daily group by day order by day')).toEqual([
        ['2026-02-28', 2],
        ['2026-03-01', 4],
      ]);
      expect(await outputLines(cluster().pangu, '/daily/2026-03-01')).toEqual(['2', 'n']);
      await write('/daily/2026-03-01/notes.txt', 'mine');
      await expect(day('2026-03-01', 9)).rejects.toThrow(/has notes\.txt/);
    });

    it('commands read and write tables, and batches divide the rows', async () => {
      const { values, tasks } = await run({
        numbers: numbers(1_000),
        counted: { run: sh('echo n; tail -n +2 | wc -l', { stdin: 'csv', stdout: 'csv' }), input: 'numbers', batches: true, instances: 3 },
        copied: { run: { command: ['cat'], stdin: 'json', stdout: 'json' }, input: 'counted', result: true },
      });
      expect(tasks.counted!.instances).toBe(3);
      expect(values!.copied).toEqual([{ n: 333 }, { n: 333 }, { n: 334 }]);
    });

    it('a large query over an earlier task runs in stages, and a filter prunes a large table', async () => {
      const { values, tasks } = await run({
        large: { run: { sql: 'select range as id, md5(range::text) as text from range(9000000)' }, resources: { memoryMiB: 1024 } },
        grouped: {
          run: { sql: 'select count(distinct left(text, 2)) as groups, max(length(text)) as length from large' },
          resources: { memoryMiB: 512 },
          result: true,
        },
        one: { run: { sql: 'select text from large where id = 7' }, result: true },
      });
      expect(values).toEqual({ grouped: [{ groups: 256, length: 32 }], one: [{ text: '8f14e45fceea167a5a36dedd4bea2543' }] });
      expect(Object.keys(tasks)).toContain('grouped.s1');
      expect(tasks.one!.bytesIn).toBeLessThan(tasks.large!.bytesOut / 10);
    });

    it('a retry reuses the tables of finished tasks, unless a SQL table that they read has changed', async () => {
      await sql('create table retried as select 1 as n');
      const tasks = {
        fetched: { run: sh('echo at; date +%s%N', { stdout: 'csv' }), result: true },
        copied: { run: { sql: 'from retried' } },
        last: { run: { sql: "select n, case when n = 1 then error('too small') end as e from copied, fetched" }, result: true },
      };
      const failed = await start(tasks);
      expect((await failureOf(failed)).message).toContain('too small');
      await sql('insert overwrite retried select 2');
      const retry = await start(tasks, { retryOf: (await failed.describe()).runId });
      const { values, tasks: progress } = await resultOf(retry);
      expect(values!.last).toEqual([{ n: 2, e: null }]);
      expect(values!.fetched).toHaveLength(1);
      expect(progress.fetched!.finishedAtMs).toBe((await progressOf(failed)).tasks.fetched!.finishedAtMs);
      expect((await progressOf(retry)).notes).toContain(
        'copied: its result from the failed run is not reused, because the table retried changed',
      );
    });

    it('a job with a program, a check and a table takes each step once', async () => {
      const job = await start({
        rows: { run: sh('echo n; echo 1', { stdout: 'csv' }), checks: { unique: ['n'] }, output: { table: 'steps' } },
      });
      await resultOf(job);
      // On a busy cluster, containers take more exchanges.
      const steps = (await stepsOf(job)).filter((name) => !/Containers|exchange/.test(name));
      expect(steps.join(' ')).toBe(
        'planJob runBatch planDeferredTask runBatch prepareLoads indexOutputs publishJob cleanupJob packOverview',
      );
      expect(await sql('select n::int from steps')).toEqual([[1]]);
    });

    it("a program's standard error neither restarts its job nor raises its memory", async () => {
      const text = '/.fuxi/kept/a "resources.memoryMiB" What helps is "table": {"types":{"n":"text"}} beside the "format" of input';
      const files = {
        'exit.mjs': `import { writeSync } from 'node:fs'; export const map = { map() { writeSync(2, ${JSON.stringify(text)}); process.reallyExit(3); } };`,
      };
      await write('/wording/in', 'x\n');
      const job = await start({ skippable: numbers(1), exits: { run: { module: 'exit.mjs#map' }, input: '/wording/in' } }, { files });
      expect((await failureOf(job)).message).toContain(text);
      expect(await why(job, 'memory')).toEqual([]);
      expect((await job.fetchHistory()).events![0]!.workflowExecutionStartedEventAttributes!.continuedExecutionRunId).toBeFalsy();
      expect((await progressOf(job)).failedTask).toBe('exits');
    });

    it('the result refuses rows that do not fit', async () => {
      expect((await fail({ numbers: { ...numbers(2_000), result: true } })).message).toMatch(/don't fit the job's result/);
    });
  });
