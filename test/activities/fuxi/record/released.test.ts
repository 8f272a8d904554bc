/** An upgrade reruns nothing. The fixture has what the code of commit 6560bebd stores for its documents. */

import { readFileSync } from 'node:fs';
import { assert, describe, expect, it } from 'vitest';
import { NO_INPUT } from '../../../../activities/fuxi/plan/plan-task.ts';
import { callsHashOf, instanceKeys } from '../../../../activities/fuxi/record/digests.ts';
import { changedCode, planCode } from '../../../../activities/fuxi/record/observe-cursor.ts';
import { jobPrograms } from '../../../../activities/fuxi/record/observe-program.ts';
import type { ExaminedTask } from '../../../../activities/fuxi/record/observe-task.ts';
import { takeOverFinished } from '../../../../activities/fuxi/reuse/failed-run.ts';
import { readIndexes } from '../../../../activities/fuxi/reuse/kept-indexes.ts';
import { describeSavedWork, GOES_ON, takeSavedWork } from '../../../../activities/fuxi/reuse/saved-work.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { linkTables } from '../../../../services/fuxi/core/document/link-tables.ts';
import { originOf } from '../../../../services/fuxi/core/document/origin.ts';
import { workDirectoryOf } from '../../../../services/fuxi/core/plan/file-settings.ts';
import { compareRecord } from '../../../../services/fuxi/core/record/compare.ts';
import { nameOf } from '../../../../services/fuxi/core/record/describe-changes.ts';
import { versionsByKey, versionsByName } from '../../../../services/fuxi/core/record/key-names.ts';
import { loadPrograms } from '../../../../services/fuxi/core/record/load-digest.ts';
import { QUESTIONS } from '../../../../services/fuxi/core/record/policies.ts';
import { upgradeLineagePrograms, upgradeTrial } from '../../../../services/fuxi/core/record/upgrade.ts';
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
  const inputs = versionsByKey(released.inputs);
  const planned = { ...NO_INPUT, programs: programs.versions, fingerprints: inputs, instances: 1, instanceValues: [{ value: 1 }] };
  const examined = { programs, versions: { ...programs.versions, ...inputs } } as ExaminedTask;
  return { job: linked.job, task: linked.job.tasks.t!, pangu, written, byTask, programs, planned, examined };
}

/** A Pangu in which each file has this content. */
const panguWith = (content: unknown, listed: string[] = []) =>
  ({
    readFile: async () => Buffer.from(JSON.stringify(content)),
    readdir: () => listed.map((path) => ({ path, modifiedAtMs: 0 })),
  }) as never;

/** What each store has of a task with these records. */
function storesOf(programs: object, inputs: object) {
  const key = { versions: { ...programs, ...inputs }, byKey: { calls: 'hash', inputNames: Object.keys(inputs) } };
  const finished = { runId: 'run', digest: 'other', planned: { t: { programs, fingerprints: inputs, skipping: { key } }, deferred: {} } };
  const trial = { publish: { lineage: { tasks: { t: { programs }, u: {} } } }, index: { tasks: [{ key }] }, cleanup: { finished } };
  return { index: { t: { key } }, finished, trial, lineage: { t: programs } };
}

describe.each(Object.keys(released.jobs))('the record of the job "%s"', (name) => {
  const { document, ...stored } = released.jobs[name];

  it('has no change for any question, and gives the released names back', async () => {
    const { programs } = await observe(document);
    for (const question of QUESTIONS) expect(compareRecord(question, versionsByKey(stored.programs), programs)).toEqual([]);
    expect(JSON.stringify(versionsByName(programs.versions))).toBe(JSON.stringify(stored.programs));
  });

  it.each(['names', 'keys'])('has the present keys when a store with %s is opened', async (form) => {
    const { programs, planned } = await observe(document);
    const present = storesOf(programs.versions, planned.fingerprints);
    const { index, finished, trial, lineage } = form === 'names' ? storesOf(stored.programs, released.inputs) : present;
    const opened = {
      index: (await readIndexes(panguWith(index), { directory: '/', indexes: ['/index'] }))[0],
      finished: await takeOverFinished(panguWith(finished), { runId: 'retry', from: 'run', digests: [] }),
      trial: upgradeTrial(trial as never),
      lineage: upgradeLineagePrograms(lineage),
    };
    // As text, because digests depend on the order of the keys.
    expect(JSON.stringify(opened)).toBe(JSON.stringify(present));
  });

  it('goes on from its saved work', async () => {
    const { task, examined } = await observe(document);
    const pangu = panguWith({ versions: { ...stored.programs, ...released.inputs } }, [stored.savedWork]);
    expect(await describeSavedWork(pangu, { runId: 'run', task, examined, saving: { prefix: '/saved', shared: {} } })).toBe(GOES_ON);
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
  expect(Object.keys(versionsByKey(released.inputs))).toEqual([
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
