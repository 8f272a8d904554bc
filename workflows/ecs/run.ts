/** What all ECS workflows share: activity proxies, the guests' locks, and progress reporting. */
import {
  ActivityCancellationType,
  ApplicationFailure,
  CancellationScope,
  isCancellation,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  upsertSearchAttributes,
  workflowInfo,
} from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { codeBlock } from '../../services/base/code-block.ts';
import { schemaProblems } from '../../services/base/problems.ts';
import { applicationOf, EcsError, type Guest } from '../../services/ecs/contract.ts';
import { type DocumentSchema, type GuestProgress, type GuestResult, namesOf } from '../../services/ecs/work-contract.ts';
import { SEARCH_ATTRIBUTE_KEYS } from '../dayu/search-attributes.ts';
import { invalidDocument } from '../invalid-document.ts';
import { progressQuery } from '../long-work.ts';
import { rootFailureOf } from '../root-cause.ts';

const retry = { initialInterval: '200 milliseconds', maximumInterval: '3 seconds' } as const;
export const quick = proxyActivities<Activities>({
  startToCloseTimeout: '30 seconds',
  retry,
  cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
});
/** Activities whose duration depends on the guest or its data. */
export const long = proxyActivities<Activities>({
  startToCloseTimeout: '1 day',
  heartbeatTimeout: '15 seconds',
  retry: { ...retry, maximumAttempts: 20 },
  cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
});

export interface WorkflowContext {
  readonly user: string;
  readonly holder: { workflowId: string; runId: string };
  /** The records of those guests in the document that exist. */
  readonly found: readonly Guest[];
  /** Adds a step to the progress. @returns activity options with the same summary */
  step(summary: string): { summary: string };
}

type Outcome = string | Omit<GuestResult, 'machine'>;

/** Runs `act` while holding the locks of the document's guests. `act` returns the summary. */
export async function withLocks<Document extends { machine: string; user: string; count?: number | undefined }>(
  schema: DocumentSchema<Document>,
  given: unknown,
  act: (context: WorkflowContext, document: Document) => Promise<Outcome>,
): Promise<GuestResult> {
  const parsed = schema.safeParse(given);
  if (!parsed.success) throw invalidDocument('InvalidMachine', schemaProblems(parsed.error));
  const { machine, user } = parsed.data;
  const progress: GuestProgress = { machine, phase: 'running', steps: [], startedAtMs: Date.now() };
  setHandler(progressQuery, () => progress, { description: 'The steps so far' });
  upsertSearchAttributes([
    { key: SEARCH_ATTRIBUTE_KEYS.user, value: user },
    { key: SEARCH_ATTRIBUTE_KEYS.application, value: applicationOf(machine) },
  ]);
  const show = (): void =>
    setCurrentDetails([`Guest **${machine}**: ${progress.phase}`, '', ...codeBlock(progress.steps.join('\n'))].join('\n'));
  const step = (summary: string): { summary: string } => {
    progress.steps.push(summary);
    show();
    return { summary };
  };
  const holder = { workflowId: workflowInfo().workflowId, runId: workflowInfo().runId };
  const lock = { names: namesOf(parsed.data), holder };
  let phase: GuestProgress['phase'] = 'done';
  try {
    const found = await quick.lockMachines.executeWithOptions({ summary: `lock ${machine}` }, [lock]);
    const outcome = await act({ user, holder, found, step }, parsed.data);
    return { machine, ...(typeof outcome === 'string' ? { summary: outcome } : outcome) };
  } catch (error) {
    phase = isCancellation(error) ? 'cancelled' : 'failed';
    throw error instanceof EcsError
      ? ApplicationFailure.create({ nonRetryable: true, type: error.code, message: error.reason })
      : rootFailureOf(error);
  } finally {
    await CancellationScope.nonCancellable(() => quick.unlockMachines.executeWithOptions({ summary: `unlock ${machine}` }, [lock]));
    Object.assign(progress, { phase, finishedAtMs: Date.now() });
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: phase }]);
    show();
  }
}
