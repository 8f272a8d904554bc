/**
 * Runs the remedy (automatic repair) for one alert, the `target`. It plans an action, waits for approval if that is risky, and applies it (phase
 * `mending`). It ends in the phase `left` if there is no action, if a user aborts or cancels it, or if the alert ends before an approval.
 */
import {
  CancellationScope,
  condition,
  defineUpdate,
  executeChild,
  isCancellation,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  upsertMemo,
  upsertSearchAttributes,
  workflowInfo,
} from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { codeBlock } from '../../services/base/code-block.ts';
import { schemaProblems } from '../../services/base/problems.ts';
import { formatBytes } from '../../services/base/units.ts';
import { PANGU_WORKFLOWS } from '../../services/pangu/work-contract.ts';
import { type RemedyPlan, type RemedyProgress, type RemedyTarget, remedyTargetSchema } from '../../services/shennong/remedy-contract.ts';
import { activitiesOnNode } from '../dayu/agent-requests.ts';
import { SEARCH_ATTRIBUTE_KEYS } from '../dayu/search-attributes.ts';
import { invalidDocument } from '../invalid-document.ts';
import { progressQuery } from '../long-work.ts';
import { rootCauseOf, rootFailureOf } from '../root-cause.ts';

const retry = { initialInterval: '1 second', maximumInterval: '10 seconds' } as const;
const shortActivities = proxyActivities<Activities>({ startToCloseTimeout: '30 seconds', retry: { ...retry, maximumAttempts: 10 } });
const { awaitAlertEnd } = proxyActivities<Activities>({ startToCloseTimeout: '365 days', heartbeatTimeout: '30 seconds', retry });

const DAY_MS = 86_400_000;

export async function shennongRemedy(document: unknown): Promise<RemedyProgress> {
  const parsed = remedyTargetSchema.safeParse(document);
  if (!parsed.success) throw invalidDocument('InvalidRemedy', schemaProblems(parsed.error));
  const target = parsed.data;
  let progress: RemedyProgress = { alert: target.alert, phase: 'planning', text: '' };
  let isApproved: boolean | undefined;
  const enter = (phase: RemedyProgress['phase'], text: string): RemedyProgress => {
    progress = { ...progress, phase, text };
    const hint = phase === 'waiting' ? ['', 'Send the update `approve` or `abort`.'] : [];
    setCurrentDetails([`**${target.alert}**: ${phase}`, '', ...codeBlock(text), ...hint].join('\n'));
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: phase }]);
    upsertMemo({ remedy: progress });
    return progress;
  };
  const validator = (): void => {
    if (progress.phase !== 'waiting' || isApproved !== undefined)
      throw new Error(`this remedy waits for no decision: it is ${progress.phase}`);
  };
  setHandler(progressQuery, () => progress, { description: 'What it does, or has done' });
  setHandler(defineUpdate('approve'), () => void (isApproved = true), { validator, description: 'Do it in spite of the risk' });
  setHandler(defineUpdate('abort'), () => void (isApproved = false), { validator, description: 'Do nothing' });

  try {
    const { action, text, risk } = await shortActivities.planRemedy.executeWithOptions({ summary: 'plan the remedy' }, [target]);
    if (action.kind === 'none') return enter('left', text);
    if (risk !== undefined) {
      enter('waiting', `${text}. It needs an approval, because ${risk}`);
      await untilAlertEnds(target, () => isApproved !== undefined);
      if (!isApproved) return enter('left', isApproved === false ? `aborted: ${text}` : 'the alert has ended');
    }
    enter('mending', text);
    return enter('done', `${text}${await applyRemedy(action, target)}`);
  } catch (error) {
    enter(isCancellation(error) ? 'left' : 'failed', isCancellation(error) ? `cancelled: ${progress.text}` : rootCauseOf(error).message);
    throw rootFailureOf(error);
  }
}

async function untilAlertEnds(target: RemedyTarget, orUntil: () => boolean): Promise<void> {
  const scope = new CancellationScope();
  await scope.run(() => Promise.race([condition(orUntil), awaitAlertEnd.executeWithOptions({ summary: 'watch the alert' }, [target])]));
  scope.cancel();
}

/** Carries out the action. @returns a suffix for the plan's text */
async function applyRemedy(action: Exclude<RemedyPlan['action'], { kind: 'none' }>, target: RemedyTarget): Promise<string> {
  const { workflowId } = workflowInfo();
  if (action.kind === 'restart')
    await shortActivities.killProcess.executeWithOptions({ summary: `restart process ${action.pid}` }, [
      { pid: action.pid, ...('host' in target && { host: target.host }) },
    ]);
  else if (action.kind === 'retireDisk')
    await shortActivities.retireDisk.executeWithOptions({ summary: `retire a disk of ${action.node}` }, [
      { node: action.node, path: action.path },
    ]);
  else if (action.kind === 'drainJobs')
    await shortActivities.drainSickNode.executeWithOptions({ summary: `give ${action.node} no new work` }, [
      { node: action.node, reason: `it is sick, see ${workflowId}` },
    ]);
  else if (action.kind === 'drainFiles')
    await executeChild(PANGU_WORKFLOWS.drain, {
      workflowId: `${workflowId}-drain`,
      args: [{ nodes: [action.node], user: 'shennong' }],
      staticSummary: `move all data off ${action.node}`,
    });
  else
    return `: ${formatBytes(await activitiesOnNode(action.node).cleanLogs.executeWithOptions({ summary: `remove old logs of ${action.node}` }, [{ olderThanMs: DAY_MS }]))} freed`;
  return '';
}
