import type { Command } from 'commander';
import { CronError } from '../../../services/base/cron.ts';
import { shellWords } from '../../../services/base/shell-words.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { onTemporal, withTemporal } from '../../connect/temporal.ts';
import { print, printJson, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { renderTable } from '../../terminal/table.ts';
import { formatTime } from '../../terminal/units.ts';
import { verb } from '../shared/verb.ts';
import { requireApp } from './existing-app.ts';
import { createSchedule, removeSchedule, scheduleSpecOf, schedulesOf } from './schedules.ts';

/**
 * `feitian app cron …`: runs an app's commands on a cron schedule. Temporal itself parsed the expression of older schedules, and may fire them at
 * other times than cron would (`differs`), so `ls` warns about those.
 */
export function registerCron(app: Command): void {
  const cron = verb(
    app,
    'cron <application> <schedule> <command...>',
    'run a command of an app at certain times (in UTC), as a job with the files, variables and secrets of the app',
    'feitian app cron shop "0 3 * * *" -- python3 manage.py clearsessions',
    'feitian app cron ls',
  )
    .enablePositionalOptions()
    .recordsUser()
    .answer(async (application: string, schedule: string, command: string[], options: VerbOptions & { user: string }) => {
      assertCronSchedule(schedule);
      await withClusterConnection(options.dir, (connection) => requireApp(connection, application));
      const crontabAdvice = `run it beside an instance, from a crontab: feitian dayu exec ${application} -- ${shellWords(command)}`;
      await withTemporal(options.dir, async (client, cluster) => {
        if (cluster.requireSubmitter)
          throw new UsageError(`this cluster requires signed jobs, and a schedule has no key to sign them. Instead, ${crontabAdvice}`);
        const document = { cluster: cluster.name, application, command, user: options.user };
        const { id, next } = await createSchedule(client, schedule, document);
        if (options.json) return printJson({ id, next });
        print(id);
        const times = next.map((time) => time.toISOString().slice(0, 16).replace('T', ' '));
        process.stderr.write(`feitian: it runs next at ${times.join(', ')} (UTC)\n`);
      });
    });

  verb(cron, 'ls [application]', 'list the commands, when they run next, and the job of the last run', 'feitian app cron ls').answer(
    async (application: string | undefined, options: VerbOptions) => {
      const schedules = await withTemporal(options.dir, (client) => schedulesOf(client, application));
      if (options.json) return printJson(schedules);
      if (schedules.length === 0) return print('there are no commands that run at certain times');
      const columns = [{ title: 'id' }, { title: 'schedule' }, { title: 'command' }, { title: 'next' }, { title: 'last job' }] as const;
      const rows = schedules.map(({ id, cron, command, next, paused, last }) => [
        id,
        cron,
        shellWords(command),
        paused ? 'paused' : next ? formatTime(Date.parse(next)) : '',
        last ?? '',
      ]);
      print(renderTable(columns, rows));
      for (const { id, cron, differs } of schedules)
        if (differs)
          process.stderr.write(`feitian: ${id} runs at other times than cron would with "${cron}": make it anew, and remove this one\n`);
    },
  );

  verb(cron, 'remove <id>', 'remove a scheduled command; a run in progress continues', 'feitian app cron remove cron-shop-1a2b3c').run(
    onTemporal,
    async ({ client }, id: string) => {
      await removeSchedule(client, id);
      return { id, removed: true };
    },
    ({ id }) => `${id} is removed`,
  );
}

function assertCronSchedule(schedule: string): void {
  try {
    scheduleSpecOf(schedule);
  } catch (error) {
    throw error instanceof CronError ? new UsageError(`"${schedule}" is no schedule: ${error.message}`) : error;
  }
}
