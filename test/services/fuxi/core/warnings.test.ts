import { expect, test } from 'vitest';
import { describeStatus } from '../../../../infra/cli/fuxi/job-view.ts';
import { asWarnings, joinNotes, type Notes, notesAbout } from '../../../../services/base/notes.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { jobDetails } from '../../../../services/fuxi/core/job-master/details.ts';
import { JobState } from '../../../../services/fuxi/core/job-master/job-state.ts';
import { StepWarnings } from '../../../../services/fuxi/core/job-master/warnings.ts';
import type { JobProgress } from '../../../../services/fuxi/progress-contract.ts';

const NAMES = Array.from({ length: 30 }, (_, i) => `m${i}`);
const forEachTask = <Value>(value: Value): Record<string, Value> => Object.fromEntries(NAMES.map((name) => [name, value]));
const statusOf = (progress: JobProgress): string => describeStatus({ id: 'j', runId: 'r', status: 'RUNNING', startedAtMs: 0, progress }, 1);

function plannedWith(notes: Notes): JobState {
  const parsed = parseJob({ name: 'models', tasks: forEachTask({ run: { command: ['true'] } }) });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const state = new JobState(parsed.job, 0);
  const tasks = forEachTask({ instances: 2, bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0, ...notes });
  state.recordPlan(parsed.job, { tasks }, 0);
  return state;
}

test('the details of a large job begin with its failed and running tasks', () => {
  const state = plannedWith({});
  const progress = state.progress();
  Object.assign(progress.tasks.m20!, { running: 1 });
  Object.assign(progress.tasks.m25!, { failedAttempts: 1 });
  const names = jobDetails(progress, state.plan, 'default', undefined).match(/\bm\d+/g)!;
  expect(names.slice(0, 3)).toEqual(['m25', 'm20', 'm0']);
});

test('each cause is shown once and before the notes, however late it is found', () => {
  const state = plannedWith(joinNotes(['harmless'], asWarnings(['doubtful'])));
  state.addNotes(notesAbout('m29', asWarnings(['belated'])));
  const progress = state.progress();
  expect(progress.warnings).toEqual(['m0, m1, m2 and 27 more: doubtful', 'm29: belated']);
  expect(progress.notes).toEqual([...NAMES.flatMap((name) => [`${name}: harmless`, `${name}: doubtful`]), 'm29: belated']);
  for (const text of [statusOf(progress), jobDetails(progress, state.plan, 'default', undefined)])
    expect(text.match(/harmless|doubtful|belated/g)).toEqual(['doubtful', 'belated', ...NAMES.map(() => 'harmless')]);
  expect(statusOf(progress)).toMatch(/^warning: m0.*see 2 warnings at the top$/s);
});

test('notes alone give no warning', () => {
  expect(statusOf(plannedWith({ notes: ['harmless'] }).progress())).not.toContain('warning');
});

test("an attempt's warnings and tolerated failures are warnings, and the errors are notes", () => {
  const state = plannedWith({});
  const failed = [{ instance: 1, message: 'exit code 3' }];
  state.finishTask('m0', { winners: { instances: 2, first: 1, exceptions: {} }, failed, report: asWarnings(['doubtful']) }, 1);
  expect(state.progress().warnings).toEqual(['m0: doubtful', expect.stringContaining('m0: 1 of 2 instances failed')]);
  expect(statusOf(state.progress())).toContain('note     m0: instance 1: exit code 3');
});

test("the warnings of a pipeline's jobs are merged and limited", () => {
  const steps = new StepWarnings();
  for (let i = 0; i < 200; i++) steps.add({ jobId: 'j', ran: [`s${i}`], skipped: [], warnings: [`s${i}: shared`, `s${i}: own ${i}`] });
  const { warnings = [] } = steps.notes();
  expect(warnings[0]).toBe('s0, s1, s2 and 197 more: shared');
  expect(warnings.slice(100)).toEqual(['the jobs of its steps have 101 more warnings']);
});
