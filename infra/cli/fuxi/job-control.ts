import { type Command, InvalidArgumentError } from 'commander';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { onTemporal } from '../../connect/temporal.ts';
import { requireJob } from '../../operations/existing-job.ts';
import { sendUpdate } from '../../temporal/follow-workflow.ts';
import { pausedWorkflow, resumeWorkflow } from '../../temporal/paused-work.ts';
import { wholeNumber } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { progressLine } from './job-view.ts';

/** The commands that change a running job. Each is a Temporal update of its workflow. A "backup" here is a speculative second attempt. */
export function registerControlVerbs(job: Command): void {
  verb(
    job,
    'pause <id> [task]',
    'start no new attempts of a job, or of one task; those that run go on',
    'feitian job pause wordcount-1a2b3c map',
  ).action(updateHandler('pause'));
  verb(job, 'resume <id> [task]', 'go on after a pause', 'feitian job resume wordcount-1a2b3c map').action(updateHandler('resume'));
  verb(job, 'priority <id>', 'change the priority of a job, from 0 to 9; higher goes first', 'feitian job priority wordcount-1a2b3c 9')
    .argument('<priority>', '', wholeNumber)
    .action(updateHandler('setPriority'));
  verb(
    job,
    'retry-instance <id> <task>',
    'kill the running attempt of an instance and start another one, on another node if possible',
    'feitian job retry-instance wordcount-1a2b3c map 3',
  )
    .argument('<instance>', '', wholeNumber)
    .action(updateHandler('retryInstance'));
  verb(
    job,
    'backup <id> <task>',
    'whether slow attempts of a task get a second one on another node',
    'feitian job backup wordcount-1a2b3c map off',
  )
    .argument('<on|off>', '', isOn)
    .action(updateHandler('setBackup'));
}

function isOn(text: string): boolean {
  if (text !== 'on' && text !== 'off') throw new InvalidArgumentError('must be on or off.');
  return text === 'on';
}

/** Returns a command handler that sends the named update to the job, with the arguments that follow the id. */
const updateHandler = (name: string) =>
  onTemporal(
    async ({ client }, ...passed: unknown[]) => {
      const [id, ...args] = passed.slice(0, -2) as [string, ...unknown[]]; // the last two are the options and the command
      const run = await requireJob(client, id);
      const { runId } = run;
      const handle = client.workflow.getHandle(id, runId);
      const given = args.filter((each) => each !== undefined);
      const pausedByRestore = name === 'resume' && given.length === 0 && run.status.name === 'PAUSED' && (await pausedWorkflow(client, id));
      if (pausedByRestore) await resumeWorkflow(client, pausedByRestore);
      else
        await sendUpdate(handle, name, given).catch((error: Error) => {
          throw error.name === 'WorkflowNotFoundError' ? new Error(`${id} has ended already`) : error;
        });
      return { id, runId, progress: await handle.query<JobProgress>('progress') };
    },
    ({ progress }) => progressLine(progress),
  );
