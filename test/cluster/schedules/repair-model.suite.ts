import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { backfilledJobId } from '../../../services/fuxi/backfill-contract.ts';
import { outputLines, progressOf, type TestCluster } from '../../helpers/cluster.ts';
import { documentOf, inputDirectory, JobGraphModel, type ModelJob, outputDirectory } from '../../helpers/job-graph-model.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';

/** Recent days, because a repair checks every period up to today. */
export const DAYS = [5, 4, 3].map((ago) => new Date(Date.now() - ago * 86_400_000).toISOString().slice(0, 10));
/** The schedules must not start a run during the test. */
export const HOUR = String((new Date().getUTCHours() + 12) % 24).padStart(2, '0');

/** Makes six kinds of changes, in an order chosen by the seed. A node is killed during one of the repairs. */
export const repairModelSuite = (cluster: () => TestCluster) =>
  it('after each repair of a random graph, the outputs are those of the model, and no unchanged task has run', {
    timeout: 900_000,
  }, async () => {
    const { dir, pangu, temporal, cluster: processes } = cluster();
    const { sql } = shortJobs(cluster);
    const random = seededRandom(RUN_SEED);
    const pick = <T>(all: readonly T[]): T => all[random.int(all.length)]!;
    const model = new JobGraphModel('model', 3, random);
    const jobDays = model.jobs.flatMap((job) => DAYS.map((day) => ({ job, day })));

    async function command(words: string[], expectedCode = 0): Promise<void> {
      const { code, stdout, stderr } = await feitian(['job', ...words], { FEITIAN_DIR: dir });
      expect(code, stdout + stderr).toBe(expectedCode);
    }
    async function apply(...jobs: ModelJob[]): Promise<void> {
      const fileOf = (job: ModelJob): string => join(dir, `${job.name}.json`);
      for (const job of jobs)
        await writeFile(fileOf(job), JSON.stringify({ ...documentOf(job), schedule: { cron: `0 ${Number(HOUR)} * * *` } }));
      await command(['apply', ...jobs.map(fileOf)]);
    }
    async function put(job: ModelJob, day: string, value: number, name = 'a'): Promise<void> {
      const path = `${inputDirectory(job, day)}/${name}.csv`;
      model.files.set(path, { value, writes: (model.files.get(path)?.writes ?? 0) + 1 });
      await pangu.writeFile(path, `n\n${value}\n`, { parents: true });
    }
    const range = ['--from', DAYS[0]!, '--to', DAYS.at(-1)!, '--at-once', '2', '--wait'];
    const repair = (job: ModelJob, expectedCode?: number) =>
      command(['backfill', job.name, ...range, '--only', 'failed,missing,stale', '--downstream', '--yes'], expectedCode);

    const read = async ({ job, day }: (typeof jobDays)[number]): Promise<string> =>
      String(
        job.output === 'table'
          ? await sql(`select n from ${job.name} where day = '${day}'`)
          : (await outputLines(pangu, outputDirectory(job, day))).slice(0, -1),
      );
    const readAll = (): Promise<string[]> => Promise.all(jobDays.map(read));
    const seenRuns = new Set<string>();
    const lastWork = new Map<string, string>();
    async function compare(change: string): Promise<void> {
      expect(await readAll(), change).toEqual(jobDays.map(({ job, day }) => String(model.outputOf(job, day))));
      for (const { job, day } of jobDays) {
        const handle = temporal.workflow.getHandle(backfilledJobId(job.name, `${day}T${HOUR}:00`));
        const { runId } = await handle.describe();
        const progress = seenRuns.has(runId) ? undefined : await progressOf(handle);
        seenRuns.add(runId);
        for (const task of job.tasks) {
          const [id, work] = [`${job.name} ${day} ${task.name}`, model.workOf(job, task, day)];
          if (progress && !progress.tasks[task.name]!.skipped)
            expect(work, `after ${change}, ${id} has run: ${progress.notes}`).not.toBe(lastWork.get(id));
          lastWork.set(id, work);
        }
      }
    }

    const changes: Record<string, (job: ModelJob, day: string) => Promise<void>> = {
      'a corrected file': (job, day) => put(job, day, random.int(100)),
      'a new file that adds nothing': (job, day) => put(job, day, 0, 'b'),
      'a file that all days read': (job) => put(job, 'shared', random.int(100)),
      'an edited program': (job) => {
        pick(job.tasks).factor += 1 + random.int(7);
        return apply(job);
      },
      'another parameter': (job) => {
        job.parameter += 1 + random.int(7);
        return apply(job);
      },
      'a failed day': async (job, day) => {
        const before = await readAll();
        await put(job, day, -1);
        await repair(job, 1);
        expect(await readAll()).toEqual(before);
        await put(job, day, random.int(100));
      },
    };

    async function killNodeDuring(repairing: Promise<void>, job: ModelJob): Promise<void> {
      let isOver = false;
      const over = repairing.finally(() => (isOver = true));
      const runs = async () => (await temporal.workflow.count(`FeitianJobName = '${job.name}' and FeitianPhase = 'running'`)).count > 0;
      const node = `node-${1 + random.int(3)}`;
      const kill = async (): Promise<void> => {
        await expect.poll(async () => isOver || (await runs()), { timeout: 120_000 }).toBe(true);
        await processes.holdNode(node);
      };
      await Promise.all([over, kill()]).finally(() => processes.releaseNode(node));
    }

    for (const job of model.jobs) for (const day of [...DAYS, 'shared']) await put(job, day, random.int(100));
    await apply(...model.jobs);
    for (const job of model.jobs) await repair(job);
    await compare('the first runs');
    const left = Object.keys(changes);
    const withKill = pick(['a corrected file', 'an edited program', 'a failed day']);
    while (left.length > 0) {
      const [change, job, day] = [left.splice(random.int(left.length), 1)[0]!, pick(model.jobs), pick(DAYS)];
      await changes[change]!(job, day);
      await (change === withKill ? killNodeDuring(repair(job), job) : repair(job));
      await compare(`${change} of ${job.name}, ${day}`);
    }
  });
