/** Lists what a restore has paused in case the original cluster still runs. Suggested commands have `--dir`, so they can't reach the original. */
import { resolve } from 'node:path';
import { BACKUP_WORKFLOW } from '../../../services/backup/contract.ts';
import { messageOf } from '../../../services/base/errors.ts';
import { shellWords } from '../../../services/base/shell-words.ts';
import { temporalConfig } from '../../connect/temporal.ts';
import { readClusterInfo } from '../../directory/cluster-file.ts';
import { readRestoreRecord } from '../../directory/restored-file.ts';
import { jobNameOfSchedule } from '../../temporal/job-schedules.ts';
import { type PausedWork, pausedWork } from '../../temporal/paused-work.ts';

/** The id that stands for data expiry (lifecycle rules, TTLs) in `feitian restored resume`. A restore pauses expiry too. */
export const EXPIRY = 'expiry';

export const SKIPPED_RUNS_NOTICE =
  'scheduled times since the backup are left out. For those that the original has not run, see: feitian job backfill --help';

/** Timeout for Temporal, so that `status` answers even while Temporal hangs. */
const TEMPORAL_MS_MAX = 10_000;

const command = (dir: string, ...words: string[]): string => `feitian ${shellWords([...words, '--dir', resolve(dir)])}`;

export function pausedProblems({ schedules, workflows }: PausedWork, dir: string): { problem: string; advice: string }[] {
  const ofSchedules = schedules.map((schedule) => {
    const job = jobNameOfSchedule(schedule);
    const resume = job === undefined ? ['restored', 'resume', schedule.scheduleId] : ['job', 'schedules', 'resume', job];
    const precondition =
      schedule.workflowType === BACKUP_WORKFLOW ? 'take over the backup store (feitian backup STORE --take-over), then ' : '';
    return {
      problem: `the schedule ${job === undefined ? schedule.scheduleId : `of ${job}`} is paused since the restore`,
      advice: `if the original is gone, ${precondition}resume it: ${command(dir, ...resume)}`,
    };
  });
  const ofWorkflows = workflows.map(({ workflowId, type }) => ({
    problem: `the workflow ${workflowId} (${type}) was running at the backup, and is paused since the restore`,
    advice: `unless the original has finished it, resume it: ${command(dir, 'restored', 'resume', workflowId)}; to end it, use "terminate" for "resume"`,
  }));
  return [...ofSchedules, ...ofWorkflows];
}

export const describePaused = (work: PausedWork, dir: string): string[] =>
  pausedProblems(work, dir).map(({ problem, advice }) => `${problem}; ${advice}`);

export const describeExpiry = (dir: string): string =>
  `expiry (lifecycle rules, times to live, backups of removed databases) is paused since the restore; if the original is gone, resume it: ${command(dir, 'restored', 'resume', EXPIRY)}`;

/** One line for each thing that is still paused in a running cluster. None if the cluster was not restored. */
export async function describeStillPaused(dir: string): Promise<string[]> {
  const restored = await readRestoreRecord(dir);
  if (!restored) return [];
  const ask = async (): Promise<PausedWork> => {
    const { lazyClient } = await import('../../temporal/connect.ts');
    const client = await lazyClient(await temporalConfig(dir, await readClusterInfo(dir)));
    return await client.withDeadline(Date.now() + TEMPORAL_MS_MAX, () => pausedWork(client)).finally(() => client.connection.close());
  };
  const lines = await ask().then(
    (work) => describePaused(work, dir),
    (error) => [`schedules and workflows may be paused since the restore: ${messageOf(error)}; see: ${command(dir, 'restored')}`],
  );
  return restored.expiryPaused ? [...lines, describeExpiry(dir)] : lines;
}
