/** `feitian plan` of a repository beside `dbt compile` of the same models. Whole commands are timed, on the cluster of a plain `feitian up`. */

import { strictEqual } from 'node:assert';
import { execFile } from 'node:child_process';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { findSchedule } from '../../infra/temporal/job-schedules.ts';
import { openCluster, resultOf } from '../helpers/cluster.ts';
import { DAILY, newRepository } from '../helpers/repositories.ts';
import { untilQuiet } from './host-load.ts';
import type { BenchOptions, Row } from './main.ts';
import { modelName, ordersCsv, repositoryFiles, writeDbtProject } from './models/project.ts';
import { rowOf, secondsOf } from './models.ts';

export async function run({ quick, rounds = quick ? 1 : 3, peers, say }: BenchOptions): Promise<Row[]> {
  if (!peers) say('dbt is left out; name a Python environment with dbt-duckdb in --peers');
  const [models, test] = [quick ? 20 : 500, await openCluster({ together: false, nuwaServers: 3 })];
  try {
    const files = repositoryFiles(models, '/orders.csv', DAILY);
    const { directory, commit, start } = await newRepository(test.dir, { FEITIAN_DIR: test.dir }, files);
    const cwd = await mkdtemp(join(test.dir, 'dbt-'));
    await Promise.all([writeDbtProject(cwd, models, availableParallelism()), test.pangu.writeFile('/orders.csv', ordersCsv(0))]);
    const compile = () => promisify(execFile)(resolve(peers!, 'bin/dbt'), ['compile'], { cwd, env: { ...process.env, DO_NOT_TRACK: '1' } });
    const command = async (...args: string[]) => {
      const { code, stdout, stderr } = await start(...args, directory).ended;
      strictEqual(code, 0, stdout + stderr);
    };
    const compare = async () => {
      await untilQuiet();
      const [dbt, seconds] = [peers && (await secondsOf(compile)), await secondsOf(() => command('plan'))];
      return { ...(dbt && { ratio: seconds / dbt, "dbt's seconds": dbt }), seconds };
    };
    const first = await compare();
    const applied = await secondsOf(() => command('apply', '--yes'));
    say('running each job once …');
    for (let job = 0; job < models / 10; job++) await resultOf(await test.submit((await findSchedule(test.temporal, `j${job}`))!.document));
    const [edited, path] = [[], `sql/j0/${modelName(models, 1)}.sql`] as [(typeof first)[], string];
    while (edited.length < rounds) {
      // Another type reaches nearly all later models, so none of their columns is known from an earlier plan.
      const query = String(files[path]).replace('amount + 1', `(amount + 1)::decimal(20, ${edited.length})`);
      await Promise.all([commit({ [path]: query }), writeFile(join(cwd, 'models', basename(path)), query)]);
      edited.push(await compare());
    }
    return [
      rowOf(`the first plan of ${models} models`, [first]),
      rowOf('their first apply', [{ seconds: applied }]),
      rowOf('a plan after a change of a first model', edited),
    ];
  } finally {
    await test.stop();
  }
}
