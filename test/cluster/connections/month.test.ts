/** The features of jobs in combination, against a model. `npm run soak -- month` plays whole months. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TABLES_DIRECTORY } from '../../../services/base/deletion-vectors.ts';
import { checkScenario } from '../../helpers/month/check.ts';
import { type Action, generateScenario, type JobShape, type MonthEvent } from '../../helpers/month/scenario.ts';
import { type Servers, startServers } from '../../helpers/month/servers.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';

const timeout = 900_000;

let servers: Servers;
beforeAll(async () => {
  servers = await startServers();
});
afterAll(() => servers?.stop());

it('gives the tables of the model in the first week of a generated month', { timeout }, () =>
  checkScenario(servers, generateScenario(RUN_SEED, 7), 180_000),
);

const run: Action = { kind: 'run' };
const row: Action = { kind: 'row', id: 2, v: 73 };
const labels: Action = { kind: 'edit', edit: 'labels' };
const rebuild: Action = { kind: 'damage', side: 'inside', how: 'rebuild' };

/** Shrunk failures: a job, and the events of each day. */
const CASES: Record<string, [JobShape, ...Action[][]]> = {
  'a check warns in every run of a merge, also when it is skipped or its query changes': [
    { reads: 'changes', mode: 'key', sides: ['inside'], hasChecks: true, hasWarning: true },
    [run, run, row, run],
    [{ kind: 'edit', edit: 'query' }, run, { kind: 'undo' }, run],
  ],
  'a changed merge behind a cursor is not fresh until its old row is removed or accepted': [
    { reads: 'changes', mode: 'key', sides: ['inside', 'outside'] },
    [run, { kind: 'row', id: 1 }, { kind: 'edit', edit: 'query' }, run],
    [{ kind: 'rebuild' }, { kind: 'undo' }, { kind: 'acceptRows' }, { kind: 'rebuild' }, run],
  ],
  'a repair does not append a day again after its parameter was corrected': [
    { reads: 'files', mode: 'append', sides: ['inside'] },
    [run],
    [
      { kind: 'edit', edit: 'parameter' },
      { kind: 'repair', forces: true },
    ],
  ],
  'a restored outside table gets the changes that it has lost': [
    { reads: 'changes', mode: 'key', sides: ['outside'], exportsIds: true },
    [run, row, run, run],
    [{ kind: 'damage', side: 'outside', how: 'restoreDatabase' }, run],
  ],
  'a day is not appended twice to a restored table': [
    { reads: 'files', mode: 'append', sides: ['inside'] },
    [run],
    [run, { kind: 'damage', side: 'inside', how: 'restore' }, { kind: 'run', ago: 1 }],
  ],
  'a script with a fixed path runs again for a corrected file': [
    { reads: 'files', mode: 'partition', sides: ['inside'], hasScript: true, hasChecks: true },
    [run, run, row, { kind: 'trial' }, { kind: 'promote' }, { kind: 'undo' }, run],
    [{ ...row, ago: 1 }, { kind: 'repair' }, { kind: 'failCheck' }, { kind: 'retry' }],
  ],
  'a function with a key follows corrected files, a promotion, an undo and a retry': [
    { reads: 'files', mode: 'partition', sides: ['inside'], hasCacheKey: true, hasChecks: true },
    [run, row, { kind: 'trial' }, { kind: 'promote' }, { kind: 'undo' }, run],
    [{ kind: 'row', id: 1, ago: 1 }, { kind: 'repair' }, { kind: 'failCheck' }, { kind: 'retry' }, run],
  ],
  'a private database follows corrected files, a promotion, an undo, a retry and another job': [
    { reads: 'files', mode: 'replace', sides: ['inside', 'outside'], hasDatabase: true, hasChecks: true },
    [run, run, row, { kind: 'trial' }, { kind: 'promote' }, { kind: 'undo' }, run],
    [{ kind: 'row', id: 1, ago: 1 }, { kind: 'repair', forces: true }, { kind: 'failCheck' }, { kind: 'retry' }, run],
    [{ kind: 'failExport' }, { kind: 'retry' }, { ...row, id: 3 }, { kind: 'overlap', edit: 'jobName' }, run],
  ],
  'a query with a key follows a mirror through a promotion, an undo, a retry, damage and another job': [
    { reads: 'database', mode: 'replace', sides: ['inside'], hasMirror: true, hasQueryKey: true, isLarge: true, hasChecks: true },
    [run, row, run, { ...row, id: 1 }, { kind: 'trial' }, { kind: 'promote' }, { kind: 'undo' }, run],
    [{ kind: 'row', id: 3 }, { kind: 'failCheck' }, { kind: 'retry' }, { kind: 'damage', side: 'inside', how: 'delete' }, run],
    [{ ...row, id: 0 }, { kind: 'overlap', edit: 'jobName' }, run],
  ],
  'a failed run is not retried after it was run again': [
    { reads: 'files', mode: 'append', sides: ['inside'], hasChecks: true },
    [run],
    [{ kind: 'failCheck' }, { kind: 'runAgain' }, { kind: 'retry' }, run],
  ],
  'a retried export does not overwrite a later one': [
    { reads: 'database', mode: 'key', sides: ['outside'] },
    [run, row, { kind: 'failExport' }],
    [{ kind: 'edit', edit: 'query' }, run, { kind: 'retry' }],
  ],
  'a pipeline does not append a day again after its first step was renamed': [
    { reads: 'files', mode: 'append', sides: ['inside'], pipeline: 'oneJob' },
    [run, { kind: 'edit', edit: 'taskName' }, run],
  ],
  'a repair keeps the history of a pipeline whose parameter has changed': [
    { reads: 'database', mode: 'partition', sides: ['inside'], pipeline: 'oneJob' },
    [run],
    [row, run, { kind: 'edit', edit: 'parameter' }, { kind: 'repair' }],
  ],
  'a repair does not append the days of a renamed pipeline again, before or after its first run': [
    { reads: 'files', mode: 'append', sides: ['inside'], pipeline: 'twoJobs' },
    [run],
    [{ kind: 'edit', edit: 'jobName' }, { kind: 'repair' }, run, { kind: 'repair', forces: true }],
  ],
  'the reader of a mirror keeps its history, and follows a trial, an undo and a renamed job': [
    { reads: 'database', mode: 'partition', sides: ['inside'], hasMirror: true, hasChecks: true },
    [run, row, { kind: 'trial' }, { kind: 'promote' }, { kind: 'undo' }, run],
    [{ kind: 'row', id: 1 }, { kind: 'edit', edit: 'query' }, { kind: 'repair' }, { kind: 'overlap', edit: 'jobName' }, run],
  ],
  'a repair that runs only the mirror of a day leaves its table alone': [
    { reads: 'database', mode: 'append', sides: ['inside'], hasMirror: true, hasWarning: true },
    [],
    [run],
    [{ kind: 'repair', downstream: true, forces: true }],
  ],
  'the corrected model is applied after a migration, also around a failed run, a trial and an undo': [
    { reads: 'database', mode: 'append', sides: ['inside'], hasMirror: true, isModel: true, isRenamed: true },
    [{ kind: 'migration' }, run, row, { kind: 'migration', runsFirst: true }, { kind: 'retry' }, run],
    [{ kind: 'trial' }, { kind: 'migration' }, { kind: 'promote' }, { kind: 'undo' }, run],
    [{ kind: 'edit', edit: 'jobName' }, { kind: 'edit', edit: 'column' }, { kind: 'migration' }, run],
  ],
  'a model of a renamed job is stored and exported, also after a retry and a promotion': [
    { reads: 'files', mode: 'replace', sides: ['inside', 'outside'], isModel: true, isRenamed: true },
    [run, row, { kind: 'failExport' }, { kind: 'retry' }, run],
    [{ kind: 'edit', edit: 'query' }, { kind: 'trial' }, { kind: 'promote' }, { kind: 'repair' }],
  ],
  'the retry of a run that has skipped all its tasks only exports': [
    { reads: 'files', mode: 'replace', sides: ['inside', 'outside'] },
    [run, { kind: 'failExport' }, row, { kind: 'retry' }],
  ],
  'a replaced table loses a column together with its query, until the undo': [
    { reads: 'files', mode: 'replace', sides: ['inside'] },
    [run, { kind: 'edit', edit: 'column' }, run, { kind: 'undo' }],
  ],
  'replaceColumns gives a table of SQL the columns of its query, also in a promotion, until the undo': [
    { reads: 'files', mode: 'replace', sides: ['inside'], replacesColumns: true, hasEnum: true },
    [run, rebuild, labels, run, { kind: 'undo' }],
    [rebuild, { kind: 'edit', edit: 'column' }, { kind: 'trial' }, { kind: 'promote' }, { kind: 'undo' }, run],
  ],
  'an enum gains labels in a promotion and a repair, and refuses them in a table of SQL': [
    { reads: 'files', mode: 'partition', sides: ['inside'], hasEnum: true },
    [run],
    [labels, { kind: 'trial' }, { kind: 'promote' }, { kind: 'undo' }, { kind: 'repair' }, labels, rebuild, run],
    [{ kind: 'damage', side: 'inside', how: 'drop' }, run, rebuild, labels, run],
  ],
};

function checkDays(job: JobShape, ...days: Action[][]): Promise<void> {
  const events = days.flatMap((actions, day) => actions.map((action) => ({ day, job: 0, ...action })));
  return checkScenario(servers, { jobs: [job], events }, 0);
}

for (const [name, each] of Object.entries(CASES)) it(name, { timeout }, () => checkDays(...each));

it('a repair that needs an undone day of another job is refused, and succeeds after the advised one', { timeout }, () => {
  const jobs: JobShape[] = [
    { reads: 'files', mode: 'partition', sides: ['inside'] },
    { reads: 0, mode: 'replace', sides: ['inside'], hasAfter: true, pipeline: 'twoJobs' },
  ];
  const days: [job: number, Action][][] = [
    [
      [0, run],
      [1, run],
    ],
    [
      [0, run],
      [1, run],
    ],
    [
      [0, { kind: 'undo' }],
      [1, { kind: 'edit', edit: 'column' }],
      [1, { kind: 'repair' }],
    ],
  ];
  return checkScenario(
    servers,
    { jobs, events: days.flatMap((events, day) => events.map(([job, action]) => ({ day, job, ...action }))) },
    0,
  );
});

it('a repair keeps the history that was made from the table of a pipeline whose parameter has changed', { timeout }, () => {
  const jobs: JobShape[] = [
    { reads: 'changes', mode: 'key', sides: ['inside'], pipeline: 'oneJob' },
    { reads: 0, mode: 'partition', sides: ['inside'], hasAfter: true },
  ];
  const events: MonthEvent[] = [
    { day: 0, job: 0, ...run },
    { day: 0, job: 1, ...run },
    { day: 1, job: 0, kind: 'edit', edit: 'parameter' },
    { day: 1, job: 0, kind: 'repair', downstream: true },
    { day: 1, job: 0, kind: 'repair', downstream: true },
  ];
  return checkScenario(servers, { jobs, events }, 0);
});

it('a table with marked rows is right after a promotion, an undo and a restore', { timeout }, async () => {
  const vectors = async () => (await servers.cluster.pangu.glob(`${TABLES_DIRECTORY}/*/*.dv`)).length;
  const before = await vectors();
  await checkDays(
    { reads: 'changes', mode: 'key', sides: ['inside'], isLarge: true, hasChecks: true },
    [run, row, run, { ...row, id: 1 }, { kind: 'trial' }, { kind: 'promote' }, { kind: 'undo' }, run],
    [{ kind: 'damage', side: 'inside', how: 'restore' }, run],
  );
  expect(await vectors()).toBeGreaterThan(before);
});

it('a table that gets only its difference is right after a promotion, an undo, a retry, damage and new columns', { timeout }, async () => {
  const vectors = async () => (await servers.cluster.pangu.glob(`${TABLES_DIRECTORY}/*/*.dv`)).length;
  const before = await vectors();
  await checkDays(
    { reads: 'database', mode: 'replace', sides: ['inside'], isLarge: true, hasChecks: true },
    [run, row, run, run, { ...row, id: 1 }, { kind: 'trial' }, { kind: 'promote' }, { kind: 'undo' }, run],
    [{ kind: 'row', id: 3 }, { kind: 'failCheck' }, { kind: 'retry' }, { kind: 'damage', side: 'inside', how: 'delete' }, run],
    [{ kind: 'edit', edit: 'column' }, run, { ...row, id: 0 }, { kind: 'overlap', edit: 'jobName' }, run],
  );
  expect(await vectors()).toBeGreaterThan(before);
});
