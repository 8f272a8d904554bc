/** Plans repairs of one past day, and carries them out on a model of its table. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { timetableOf } from '../../../../services/base/timetable.ts';
import { originOf } from '../../../../services/fuxi/core/document/origin.ts';
import { runWrites } from '../../../../services/fuxi/core/schedule/run-writes.ts';
import type { CheckedRecord } from '../../../../services/lineage/contract.ts';
import type { JobHistory } from '../../../../services/repair/core/job-history.ts';
import { writtenOutputs } from '../../../../services/repair/core/job-outputs.ts';
import { outputKey } from '../../../../services/repair/core/match-outputs.ts';
import { type PeriodNode, planRepair } from '../../../../services/repair/core/plan-repair.ts';
import type { PresentRead } from '../../../../services/repair/core/present-reads.ts';
import { assessRerun } from '../../../../services/repair/core/rerun-risk.ts';
import type { LedgerRun, ScheduledParameters } from '../../../../services/shennong/jobs-contract.ts';
import { dailyJob, openJobAt } from '../../../helpers/linked-job.ts';

const jobAt = await openJobAt();
const DAY = '2026-01-05';
const timetable = timetableOf({ schedule: { cron: '@daily' } });
const nodeOf = (fields: Partial<PeriodNode>): PeriodNode => ({
  ...{ job: 'a', period: DAY, date: `${DAY}T00:00`, state: 'stale', reasons: [], isChosen: true, isPipeline: false },
  ...{ outputs: [], ownInputs: [], merged: [], upstream: new Map(), ...fields },
});

const OUTPUTS = {
  append: { append: true },
  day: { partition: { day: '{date}' } },
  dayBefore: { partition: { day: '{date-1d}' } },
  id: { key: ['id'] },
  code: { key: ['code'] },
};

test('after a repair and its advice, a day has only the rows of the present document', async () => {
  const edit = fc.record({
    mode: fc.constantFrom('append', 'append', 'day', 'dayBefore', 'id', 'code'),
    vat: fc.constantFrom('16', '19', '20'),
  });
  const property = fc.asyncProperty(fc.array(edit, { minLength: 2, maxLength: 5 }), async (edits) => {
    let rows: { path: string; size: number; partition: string[]; batch?: string; mode: string; vat: string }[] = [];
    const [runs, timeline]: [LedgerRun[], ScheduledParameters[]] = [[], []];
    const records = new Map<string, CheckedRecord>();
    const tableOf = () => ({ files: rows, columns: [{ name: 'day', type: 'DATE' }], partitionedBy: ['day'] });
    for (const [atMs, { mode, vat }] of edits.entries()) {
      const parameters = { vat };
      const document = { ...dailyJob("from '/in/{date}.csv'", { output: { table: 'o', ...OUTPUTS[mode] } }), parameters };
      const job = await jobAt(document, DAY);
      timeline.push({ parameters, sinceMs: atMs });
      const history = { document, parameters, timeline } as unknown as JobHistory;
      const facts = { history, job, runs, records: [...records.values()], tableOf, ownInputs: [], presentReads: [] };
      const node = nodeOf(assessRerun(nodeOf({}), facts));
      let plan = planRepair([node], { job: 'a', only: ['stale'] });
      if (plan.runs.length === 0) {
        expect(mode).not.toBe(edits[atMs - 1]!.mode);
        expect(plan.notes).toEqual([expect.stringContaining('delete those rows')]);
        rows = [];
        plan = planRepair([node], { job: 'a', dates: [node.date] });
      }

      const { batch, partition, key } = job.tasks.t!.load!;
      const vats = [parameters, ...(plan.runs[0]!.supersedes ?? [])].map((each) => each.vat);
      rows = rows.filter((row) => !(partition ? row.partition[0] === partition.day : row.mode === mode && (key || vats.includes(row.vat))));
      rows.push({ path: `${atMs}`, size: 1, partition: [partition?.day ?? DAY], batch, mode, vat });
      const output = writtenOutputs(job)[0]!;
      records.set(outputKey(output), { output, parameters, publishedAtMs: atMs, reasons: [] } as unknown as CheckedRecord);
      runs.unshift({
        outcome: 'done',
        parameters,
        atMs,
        ...runWrites(originOf(document, { plannedMs: 0, hasParent: false }), job, 0),
      } as unknown as LedgerRun);
      expect(rows).toMatchObject([{ mode, vat }]);
    }
  });
  await fc.assert(property, { numRuns: 60 });
});

test("a repair never stores a later state under a past day's date, and runs all other snapshots", async () => {
  const document = dailyJob('from stock', { output: '/stock/{date}' });
  const job = await jobAt(document, DAY);
  const cases = fc.record({
    kind: fc.constantFrom<PresentRead['kind']>('database', 'table'),
    state: fc.constantFrom('stale', 'failed', 'missing'),
    change: fc.constantFrom('never', 'earlier', 'by the repair'),
    today: fc.constantFrom(DAY, '2026-01-06'),
  });
  const property = fc.asyncProperty(cases, async ({ kind, state, change, today }) => {
    const history = { document, timetable, parameters: {}, now: `${today}T12:00` } as unknown as JobHistory;
    const reasons = change === 'earlier' ? [{ kind: 'inputChanged', subject: 'stock' }] : [];
    const records = state === 'stale' ? [{ output: writtenOutputs(job)[0], parameters: {}, reasons } as CheckedRecord] : [];
    const facts = { history, job, runs: [], records, tableOf: () => undefined, ownInputs: [] };
    const rerun = assessRerun(nodeOf({ state }), { ...facts, presentReads: [{ kind, name: 'stock', task: 't', isSnapshot: true }] });
    const copy = nodeOf({ job: 'copy', state: change === 'by the repair' ? 'stale' : 'done', outputs: ['stock'] });
    const node = nodeOf({ ...rerun, state, upstream: new Map([[copy, { waits: false, reads: ['stock'] }]]) });
    const { runs, notes } = planRepair([copy, node], { job: 'copy', only: ['stale', 'failed', 'missing'], downstream: true });

    const isReproducible = today === DAY || (kind === 'table' && state === 'stale' && change === 'never');
    expect(runs.some((run) => run.job === 'a')).toBe(isReproducible);
    expect(notes).toEqual(isReproducible ? [] : [expect.stringContaining(`use: feitian job backfill a --from ${DAY} --to ${DAY}`)]);
    expect(planRepair([node], { job: 'a', dates: [node.date] }).runs).toHaveLength(1);
  });
  await fc.assert(property, { numRuns: 200 });
});

test.each([
  ['16', 'would not replace any rows that it has appended to o of shop with vat=16'],
  ['19', "it has appended to o of shop, where another run can't replace its rows"],
  ['7', undefined],
])('an outside append with vat=%s, after the schedule has changed from 16 to 19', async (vat, expected) => {
  const timeline = ['16', '19'].map((each, i) => ({ parameters: { vat: each }, sinceMs: 2 * i }));
  const document = dailyJob('select 1', { output: { connection: 'shop', table: 'o', append: true } });
  const history = { document, timeline, parameters: { vat: '19' } } as unknown as JobHistory;
  const runs = [{ outcome: 'done', parameters: { vat }, atMs: 1 } as unknown as LedgerRun];
  const facts = { history, runs, records: [], tableOf: () => undefined, ownInputs: [], presentReads: [] };
  const { risk } = assessRerun(nodeOf({}), { ...facts, job: await jobAt(document, DAY) });
  expect(risk).toEqual(expected && expect.stringContaining(expected));
});

async function assessedNode(fields: Partial<PeriodNode>, more: { presentReads?: PresentRead[]; formerRows?: string }): Promise<PeriodNode> {
  const document = dailyJob('select 1', { output: { table: 'o', append: true } });
  const history = { name: 'a', document, timetable, parameters: {}, now: '2026-01-09T12:00' } as unknown as JobHistory;
  const facts = { history, runs: [], records: [], tableOf: () => undefined, ownInputs: [], presentReads: [], ...more };
  const node = nodeOf(fields);
  return { ...node, ...assessRerun(node, { ...facts, job: await jobAt(document, node.date) }) };
}

test('a repair spares the past days that were read from a database by day, unless it names them or they are missing', async () => {
  const presentReads: PresentRead[] = [{ kind: 'database', name: 'shop', task: 't', isSnapshot: false, isByDay: true }];
  const states = { [DAY]: 'stale', '2026-01-06': 'missing', '2026-01-09': 'stale' } as const;
  const nodes: PeriodNode[] = [];
  for (const [period, state] of Object.entries(states))
    nodes.push(await assessedNode({ period, state, date: `${period}T00:00` }, { presentReads }));
  expect(planRepair(nodes, { job: 'a', only: ['stale', 'missing'] })).toMatchObject({
    runs: [{ period: '2026-01-06' }, { period: '2026-01-09' }],
    notes: [expect.stringContaining(`a ${DAY} is left out: it was made from the database shop as it was then`)],
  });
  expect(planRepair(nodes, { job: 'a', downstream: true })).toMatchObject({
    runs: { length: 3 },
    warnings: [expect.stringContaining(`a ${DAY} runs as asked, although it was made from the database shop`)],
  });
});

test('a past merge from a live table is history, although only another task of its day has a record', async () => {
  const merging = dailyJob("from app.sessions where day = '{date}'", { output: { table: 'o', key: ['day'] } });
  const document = { ...merging, tasks: { ...merging.tasks, other: { run: { sql: 'select 1' }, output: '/other/{date}' } } };
  const history = { document, timetable, parameters: {}, now: '2026-01-09T12:00' } as unknown as JobHistory;
  const records = [{ task: 'other', output: { location: `/other/${DAY}` }, parameters: {}, reasons: [] } as unknown as CheckedRecord];
  const presentReads: PresentRead[] = [{ kind: 'table', name: 'app.sessions', task: 't', isSnapshot: false, isByDay: true, isLive: true }];
  const facts = { history, job: await jobAt(document, DAY), runs: [], records, tableOf: () => undefined, ownInputs: [], presentReads };
  expect(assessRerun(nodeOf({}), facts).risk).toContain('it was made from the table app.sessions');
});

test('a repair spares a day that was appended under a former name, and a plain backfill warns', async () => {
  const node = await assessedNode({ state: 'missing' }, { formerRows: 'the rows of old' });
  expect(planRepair([node], { job: 'a', only: ['missing'] })).toMatchObject({
    runs: [],
    notes: [expect.stringContaining('the rows of old; delete those rows unless they should stay, and then use: feitian job backfill a')],
  });
  expect(planRepair([node], { job: 'a', dates: [node.date] })).toMatchObject({
    runs: [{ period: DAY }],
    warnings: [expect.stringContaining('would not replace the rows of old')],
  });
});

test.each([
  ['has succeeded', ['a.snapshot'], 'done', [], true],
  ['has failed before a later success', ['a.snapshot'], 'failed', ['2026-01-06T00:00'], true],
  ['has failed after the last success', ['a.snapshot'], 'failed', ['2026-01-04T00:00'], false],
  ['has succeeded', [], 'done', ['2026-01-06T00:00'], false],
] as const)('a day of a dbt project that %s, with the history %j', async (_, history, outcome, successes, isSpared) => {
  const document = { name: 'a', schedule: { cron: '@daily' }, tasks: { build: { run: { dbt: '.' } } } };
  const job = await jobAt(document, DAY);
  job.tasks.build!.lastRun = { writes: ['a.snapshot', 'a.totals'], history: [...history] };
  const runs = successes.map((date) => ({ outcome: 'done', date }));
  const run = { outcome, facts: { mayHavePublished: false } } as LedgerRun;
  const facts = { history: { document, timetable, runs } as unknown as JobHistory, job, runs: [], records: [] };
  const period = nodeOf({ run, state: outcome === 'done' ? 'stale' : 'failed' });
  const node = { ...period, ...assessRerun(period, { ...facts, tableOf: () => undefined, ownInputs: [], presentReads: [] }) };
  const { runs: planned, notes } = planRepair([node], { job: 'a', only: ['stale', 'failed'] });
  expect(planned).toHaveLength(isSpared ? 0 : 1);
  expect(notes).toEqual(isSpared ? [expect.stringContaining('builds on the earlier rows of a.snapshot')] : []);
});
