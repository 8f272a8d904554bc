import type { Command } from 'commander';
import { onTemporal, type Temporal } from '../../connect/temporal.ts';
import { pausedWork, resumeScheduleForItsAuthor, resumeWorkflow, terminateWorkflow } from '../../temporal/paused-work.ts';
import { say, UsageError, withNpxPrefix } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { verb } from '../shared/verb.ts';
import { isExpiryPaused, resumeExpiry } from './expiry.ts';
import { describeExpiry, describePaused, EXPIRY, SKIPPED_RUNS_NOTICE } from './paused-view.ts';

const NOTHING = 'nothing is paused by a restore';

/** `feitian restored …` lists or resumes the schedules, workflows and data expiry that a restore paused in case the original cluster still runs. */
export function register(program: Command): void {
  const restored = verb(program, 'restored', 'list the schedules, workflows and expiry that a restore has paused', 'feitian restored')
    .enablePositionalOptions()
    .run(
      onTemporal,
      async ({ client }, { dir }: VerbOptions) => ({ ...(await pausedWork(client)), expiry: await isExpiryPaused(dir) }),
      (paused, { dir }) =>
        withNpxPrefix([...describePaused(paused, dir), ...(paused.expiry ? [describeExpiry(dir)] : [])].join('\n')) || NOTHING,
    );

  verb(
    restored,
    'resume [ids...]',
    `resume these schedules and workflows, or "${EXPIRY}"; scheduled times since the backup are left out`,
    'feitian restored resume wordcount-1a2b3c',
    'feitian restored resume --all',
  )
    .option('--all', 'resume everything that the restore has paused; only if the original cluster is gone')
    .run(onTemporal, resume, ({ resumed }) => resumed.map((id) => `${id} is resumed`).join('\n') || NOTHING);

  verb(
    restored,
    'terminate <ids...>',
    'end these paused workflows without another step',
    'feitian restored terminate wordcount-1a2b3c',
  ).run(
    onTemporal,
    async ({ client }, ids: string[]) => {
      const { workflows } = await pausedWork(client);
      assertKnown(
        ids,
        workflows.map(({ workflowId }) => workflowId),
        'a workflow that a restore has paused',
      );
      for (const workflow of workflows) if (ids.includes(workflow.workflowId)) await terminateWorkflow(client, workflow);
      return { terminated: ids };
    },
    ({ terminated }) => terminated.map((id) => `${id} is terminated`).join('\n'),
  );
}

async function resume({ client }: Temporal, ids: string[], { dir, all }: VerbOptions & { all?: true }): Promise<{ resumed: string[] }> {
  if (Boolean(all) === ids.length > 0) throw new UsageError('name what to resume, or give --all; see the ids with: feitian restored');
  const { schedules, workflows } = await pausedWork(client);
  const steps = [
    ...workflows.map((workflow) => ({ id: workflow.workflowId, run: () => resumeWorkflow(client, workflow) })),
    ...schedules.map(({ scheduleId }) => ({ id: scheduleId, run: () => resumeScheduleForItsAuthor(client, scheduleId) })),
    ...((await isExpiryPaused(dir)) ? [{ id: EXPIRY, run: () => resumeExpiry(dir) }] : []),
  ];
  assertKnown(
    ids,
    steps.map(({ id }) => id),
    'paused by a restore',
  );
  const chosen = steps.filter(({ id }) => all || ids.includes(id));
  for (const { run } of chosen) await run();
  if (schedules.some(({ scheduleId }) => all || ids.includes(scheduleId))) say(`feitian: ${SKIPPED_RUNS_NOTICE}`);
  return { resumed: chosen.map(({ id }) => id) };
}

function assertKnown(ids: readonly string[], known: readonly string[], what: string): void {
  const unknown = ids.find((id) => !known.includes(id));
  if (unknown !== undefined) throw new Error(`${unknown} is not ${what}, so nothing was changed; see the ids with: feitian restored`);
}
