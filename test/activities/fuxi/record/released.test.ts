/** An upgrade reruns nothing. The fixture has what the code of commit 6560bebd stores for its documents. */

import { readFileSync } from 'node:fs';
import { assert, describe, expect, it } from 'vitest';
import { NO_INPUT } from '../../../../activities/fuxi/plan/plan-task.ts';
import { callsHashOf, instanceKeys } from '../../../../activities/fuxi/record/digests.ts';
import { changedCode, planCode } from '../../../../activities/fuxi/record/observe-cursor.ts';
import { jobPrograms } from '../../../../activities/fuxi/record/observe-program.ts';
import type { ExaminedTask } from '../../../../activities/fuxi/record/observe-task.ts';
import { takeSavedWork } from '../../../../activities/fuxi/reuse/saved-work.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { linkTables } from '../../../../services/fuxi/core/document/link-tables.ts';
import { originOf } from '../../../../services/fuxi/core/document/origin.ts';
import { workDirectoryOf } from '../../../../services/fuxi/core/plan/file-settings.ts';
import { compareRecord } from '../../../../services/fuxi/core/record/compare.ts';
import { nameOf } from '../../../../services/fuxi/core/record/describe-changes.ts';
import { loadPrograms } from '../../../../services/fuxi/core/record/load-digest.ts';
import { QUESTIONS } from '../../../../services/fuxi/core/record/policies.ts';
import { readVersions, withReleasedNames } from '../../../../services/fuxi/core/record/released.ts';
import type { JsonObject } from '../../../../services/fuxi/core/schedule/job-dates.ts';

const released = JSON.parse(readFileSync(new URL('records-6560bebd.json', import.meta.url), 'utf8'));

async function observe(document: JsonObject) {
  const parsed = parseJob(document);
  assert(parsed.ok);
  const linked = linkTables(parsed.job, {});
  assert(linked.ok);
  const written: string[] = [];
  const pangu = {
    stat: async () => ({ version: 'v1' }),
    readFile: async () => undefined,
    rm: async () => {},
    writeFile: async (_: string, text: string) => void written.push(text),
  } as never;
  const byTask = await jobPrograms(pangu, linked.job);
  const programs = byTask.t!;
  const inputs = readVersions(released.inputs);
  const planned = { ...NO_INPUT, programs: programs.versions, fingerprints: inputs, instances: 1, instanceValues: [{ value: 1 }] };
  const examined = { programs, versions: { ...programs.versions, ...inputs } } as ExaminedTask;
  return { job: linked.job, task: linked.job.tasks.t!, pangu, written, byTask, programs, planned, examined };
}

describe.each(Object.keys(released.jobs))('the record of the job "%s"', (name) => {
  const { document, ...stored } = released.jobs[name];

  it('has no change for any question, and gives the released names back', async () => {
    const { programs } = await observe(document);
    for (const question of QUESTIONS) expect(compareRecord(question, stored.programs, programs)).toEqual([]);
    expect(JSON.stringify(withReleasedNames(programs.versions))).toBe(JSON.stringify(stored.programs));
  });

  it('keeps the digests under which its work is found', async () => {
    const { job, task, pangu, written, planned, examined } = await observe(document);
    await takeSavedWork(pangu, { runId: 'run', task, examined, saving: { prefix: '/saved', shared: {} } });
    const plans = Object.fromEntries(job.order.map((each) => [each, planned]));
    const { programs: _programs, cursor: _cursor, ...digests } = stored;
    expect({
      savedWork: JSON.parse(written[0]!).keptAt,
      workDirectory: workDirectoryOf('run', 't', planned),
      load: loadPrograms(originOf(document, { plannedMs: 0, hasParent: false }), job, plans)('t').hash,
      calls: task.cacheKey && callsHashOf(task),
      instances: task.forEach && (await instanceKeys(pangu, task, planned, examined)),
    }).toEqual(digests);
  });
});

it('a stored cursor goes on until its code is edited', async () => {
  const { document, cursor } = released.jobs.cursor;
  const changesWith = async (edits: object) => {
    const { job, task, byTask } = await observe({ ...document, ...edits });
    return changedCode(cursor, await planCode({} as never, job, task, byTask)).map(nameOf);
  };
  expect(await changesWith({ date: '2026-02-01' })).toEqual([]);
  expect(await changesWith({ files: { 'f.py': '#' } })).toEqual(['f.py']);
  expect(await changesWith({ tasks: { t: { ...document.tasks.t, requirements: ['httpx'] } } })).toEqual(['the "requirements" of t']);
});

it('the names of inputs are read as the keys that a task has now', () => {
  expect(Object.keys(readVersions(released.inputs))).toEqual([
    'pattern:pangu://local/in/*.csv',
    'table:rows',
    'view:rate()',
    'output:first',
    'tree:first',
    'rejected:first',
    'lastRun:first',
    'engine:',
  ]);
});
