import { readFile, writeFile } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { runStatus } from '../../../infra/temporal/running-workflows.ts';
import { addDays } from '../../../services/base/timetable.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { jobCommand } from '../../helpers/job-command.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';

export function triggersSuite(cluster: () => TestCluster): void {
  const { job, answer, saved, local, put } = jobCommand(cluster);
  const { sql } = shortJobs(cluster);
  const daysAgo = (days: number): string => addDays(new Date().toISOString().slice(0, 10), -days);
  const logged = (name: string, lines: string[]): Promise<void> =>
    eventually(async () => expect((await readFile(local(name), 'utf8')).trim().split('\n')).toEqual(lines), 90_000);

  it('runs once for each change: during a run, over a killed worker, a failure and a pause', { timeout: 300_000 }, async () => {
    const [older, newer] = [daysAgo(3), daysAgo(1)];
    const script = `read text; echo {date} $text >>${local('seen')}; until test -e ${local('open')}; do sleep 0.1; done; test $text != bad`;
    const t = { run: { command: ['sh', '-c', script] }, input: '/drop/{date}/*', output: '/taken/{date}', retry: { maxAttempts: 1 } };
    const witness = {
      name: 'witness',
      schedule: { onChange: ['watched'] },
      tasks: { t: { run: { command: ['sh', '-c', `echo ran >>${local('witness')}`] } } },
    };
    await put(`/drop/${older}/a`, 'first\n');
    await answer('apply', await saved({ name: 'take', schedule: { onChange: true }, tasks: { t } }), await saved(witness));
    await logged('seen', [`${older} first`]);
    await put(`/drop/${older}/a`, 'bad\n');
    await cluster().cluster.kill('worker');
    await writeFile(local('open'), '');
    const lines = [`${older} first`, `${older} bad`];
    await logged('seen', lines);

    await answer('schedules', 'pause', 'take');
    await eventually(async () => expect(await runStatus(cluster().temporal, 'trigger-take')).toBe('COMPLETED'));
    await put(`/drop/${newer}/a`, 'later\n');
    // The run of another job shows that the worker has polled since.
    expect(await feitian(['sql', '-e', 'create table watched as select 1 as n', '--dir', cluster().dir])).toMatchObject({ code: 0 });
    await logged('witness', ['ran']);
    expect((await job('schedules')).stdout).toMatch(new RegExp(`take +on change +UTC +paused +take-${older}-\\w+ +failed`));
    await answer('schedules', 'resume', 'take');
    await logged('seen', [...lines, `${newer} later`]);
    await logged('witness', ['ran']);
  });

  it('is refused if it watches its own output', async () => {
    const tasks = { t: { run: { command: ['cat'] }, input: '/loop/**', output: '/loop/out/{date}' } };
    const refused = await job('apply', await saved({ name: 'loop', schedule: { onChange: true }, tasks }));
    expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('it would start itself') });
  });

  it('follows a view, and a day that loses its last row', { timeout: 300_000 }, async () => {
    await sql('create table refunds (amount int, day date) partitioned by (day)');
    await sql('create view refunded as from refunds');
    const t = query("select count(*) as n from refunded where day = '{date}'", {
      output: { table: 'refund_days', partition: { day: '{date}' } },
    });
    await answer('apply', await saved({ name: 'refunds', schedule: { onChange: true }, tasks: { t } }));
    const insert = `insert into refunds values (9, '${daysAgo(1)}')`;
    for (const [i, statement] of [insert, 'delete from refunds', insert, 'truncate refunds'].entries()) {
      await sql(statement);
      await eventually(async () => expect(String(await sql('from refund_days'))).toBe(`${1 - (i % 2)},${daysAgo(1)}`), 90_000);
    }
    await answer('schedules', 'remove', 'refunds');
  });

  it('is paused, with the reason, if it watches its own output through a view', async () => {
    await sql('create table mirrored as select 1 as n');
    await sql('create view mirror as from mirrored');
    const tasks = { t: query('from mirror', { output: { table: 'mirrored' } }) };
    await answer('apply', await saved({ name: 'blind', schedule: { onChange: true }, tasks }));
    await eventually(async () => expect((await job('schedules')).stdout).toMatch(/blind is paused, because .*it would start itself/));
    await answer('schedules', 'remove', 'blind');
  });
}
