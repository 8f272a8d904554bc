/**
 * How to display the progress and result of each kind of long-running maintenance workflow, such as a repair or a backup. A command that starts one
 * uses its kind directly. Commands that take a workflow id look the kind up in `LONG_WORK`.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { WorkflowHandle } from '@temporalio/client';
import { BACKUP_WORKFLOW, type BackupProgress, type BackupResult } from '../../../services/backup/contract.ts';
import { NODES_WORKFLOWS, type NodesProgress, type NodesResult } from '../../../services/dayu/nodes-contract.ts';
import { UPGRADE_WORKFLOW } from '../../../services/hosts/upgrade-contract.ts';
import { OSS_WORKFLOWS, type OssWorkProgress } from '../../../services/oss/work-contract.ts';
import { OTS_WORKFLOWS, type OtsWorkProgress } from '../../../services/ots/work-contract.ts';
import { PANGU_WORKFLOWS, type WorkPlan, type WorkProgress, type WorkResult } from '../../../services/pangu/work-contract.ts';
import { showProgress, tryQuery } from '../../temporal/follow-workflow.ts';
import { hasEnded } from '../../temporal/running-workflows.ts';
import { createDisplay, LineDisplay, type ProgressDisplay } from '../../terminal/progress-display.ts';
import { backupLine, describeBackup } from '../backup/backup-view.ts';
import { describeNodes, nodeBars, nodesProgressLine } from '../dayu/nodes-view.ts';
import { UPGRADE_WORK } from '../hosts/upgrade-view.ts';
import { describeOssWork, ossWorkLine } from '../oss/oss-work-view.ts';
import { describeOtsWork, otsWorkLine } from '../ots/ots-work-view.ts';
import { describeWork, workBar, workLine } from '../pangu/work-view.ts';
import { createWaitAndReport, type WaitStrategy } from './start-workflow.ts';

/** These workflows first plan their work, which takes one call to a master. This is how long to wait for that plan. */
const PLAN_MS_MAX = 5_000;

export interface LongWorkKind extends WaitStrategy {
  /** Formats the result of the workflow's `progress` query. */
  describe(progress: unknown): string;
}

function defineKind<Progress, Result>(kind: {
  openDisplay(): ProgressDisplay<Progress>;
  describe(progress: Progress, plan?: WorkPlan): string;
  /** Whether the final description includes the plan. */
  showsPlan?: boolean;
  waitForEarlyEnd?: WaitStrategy['waitForEarlyEnd'];
  /** If false, the command exits with code 1. */
  isSuccess?(result: Result): boolean;
}): LongWorkKind {
  const { openDisplay, describe, showsPlan, waitForEarlyEnd, isSuccess } = kind;
  return {
    describe: (progress) => describe(progress as Progress),
    waitAndReport: createWaitAndReport<Progress, Result>({
      watch: (handle) => showProgress(handle, openDisplay()),
      describe: async ({ progress }, handle) => {
        const plan = showsPlan ? await tryQuery<WorkPlan | null>(handle, 'plan') : undefined;
        return progress && describe(progress, plan ?? undefined);
      },
      ...(isSuccess ? { isSuccess } : {}),
    }),
    ...(waitForEarlyEnd ? { waitForEarlyEnd } : {}),
  };
}

const isDone = ({ outcome }: { outcome: string }): boolean => outcome === 'done';

export const PANGU_WORK = defineKind<WorkProgress, WorkResult>({
  openDisplay: () => createDisplay(process.stderr, workLine, workBar),
  describe: (progress, plan) => describeWork(progress, plan),
  showsPlan: true,
  waitForEarlyEnd: waitForPlanOrFailure,
  isSuccess: isDone,
});

/** Workflows that add or remove nodes. */
export const NODES_WORK = defineKind<NodesProgress, NodesResult>({
  openDisplay: () => createDisplay(process.stderr, nodesProgressLine, nodeBars),
  describe: (progress) => describeNodes(progress),
  waitForEarlyEnd: waitForPlanOrFailure,
  isSuccess: isDone,
});

export const BACKUP_WORK = defineKind<BackupProgress, BackupResult>({
  openDisplay: () => new LineDisplay(process.stderr, backupLine),
  describe: describeBackup,
  isSuccess: isDone,
});

const OSS_WORK = defineKind<OssWorkProgress, OssWorkProgress>({
  openDisplay: () => new LineDisplay(process.stderr, ossWorkLine),
  describe: describeOssWork,
});

const OTS_WORK = defineKind<OtsWorkProgress, OtsWorkProgress>({
  openDisplay: () => new LineDisplay(process.stderr, otsWorkLine),
  describe: describeOtsWork,
});

/** All kinds, by workflow type. */
export const LONG_WORK: ReadonlyMap<string, LongWorkKind> = new Map([
  ...Object.values(PANGU_WORKFLOWS).map((type) => [type, PANGU_WORK] as const),
  ...Object.values(NODES_WORKFLOWS).map((type) => [type, NODES_WORK] as const),
  [BACKUP_WORKFLOW, BACKUP_WORK],
  [UPGRADE_WORKFLOW, UPGRADE_WORK],
  ...Object.values(OSS_WORKFLOWS).map((type) => [type, OSS_WORK] as const),
  ...Object.values(OTS_WORKFLOWS).map((type) => [type, OTS_WORK] as const),
]);

/** Waits until the workflow has a plan. @returns whether it failed instead, for example because a node does not exist or cannot be spared */
async function waitForPlanOrFailure(handle: WorkflowHandle): Promise<boolean> {
  for (const untilMs = performance.now() + PLAN_MS_MAX; performance.now() < untilMs; await delay(100)) {
    if (await handle.query('plan').catch(() => null)) return false;
    const { status } = await handle.describe();
    if (hasEnded(status.name)) return status.name === 'FAILED';
  }
  return false;
}
