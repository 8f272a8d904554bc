/** What `fuxiBackfill` and `fuxiRepair` share: starting the jobs in their order, the progress, and the outcome. */

import {
  ApplicationFailure,
  CancellationScope,
  CancelledFailure,
  ChildWorkflowCancellationType,
  ChildWorkflowFailure,
  executeChild,
  ParentClosePolicy,
  setCurrentDetails,
  setHandler,
} from '@temporalio/workflow';
import { codeBlock, codeSpan } from '../../services/base/code-block.ts';
import {
  type BackfillProgress,
  backfilledJobId,
  CHECKS_STEPS_MEMO,
  KEEPS_ROWS_MEMO,
  type Repair,
} from '../../services/fuxi/backfill-contract.ts';
import { withoutTasks } from '../../services/fuxi/core/document/select-tasks.ts';
import { progressQuery } from '../long-work.ts';
import { pageUrlOf } from '../page-links.ts';
import { rootCauseOf } from '../root-cause.ts';

/** Maximum number of failed jobs listed in a message. */
const NAMED_MAX = 20;
const REASON_LENGTH_MAX = 240;

export const isCancelled = (): boolean => CancellationScope.current().consideredCancelled;

export class BackfillRun {
  readonly progress: BackfillProgress;
  /** The first job that has run, whose calendar the details link to. */
  #job: string | undefined;
  /** The first failed jobs with their reasons, as lines of the details. */
  readonly #failures: string[][] = [];

  constructor(dates: number) {
    this.progress = { startedAtMs: Date.now(), dates, done: 0, running: [], failed: [] };
    setHandler(progressQuery, () => this.progress, { description: 'How many jobs are done, and which run or have failed' });
  }

  showPlanning(): void {
    this.progress.isPlanning = true;
    setCurrentDetails('**Planning the runs**');
  }

  /** A run starts when the earlier ones that it names have ended. If one in its `after` did not succeed, it is left out. */
  async runAll({ jobs, runs, atOnce, notes }: Repair): Promise<BackfillProgress> {
    delete this.progress.isPlanning;
    Object.assign(this.progress, { dates: runs.length }, notes && { notes });
    const waiting = new Map(runs.entries());
    const running = new Map<number, Promise<void>>();
    const hasSucceeded = new Map<number, boolean>();
    const run = async (position: number): Promise<void> => {
      const { job, date, keepsRows, checksSteps, supersedes, without } = runs[position]!;
      const { document, memo } = jobs.find((each) => each.document.name === job)!;
      const planned = { ...(without ? withoutTasks(document, without) : document), ...(supersedes && { supersedes }) };
      const guards = { ...(keepsRows && { [KEEPS_ROWS_MEMO]: keepsRows }), ...(checksSteps && { [CHECKS_STEPS_MEMO]: true }) };
      hasSucceeded.set(position, await this.runJob(planned, date, { ...memo, ...guards }));
      running.delete(position);
    };
    for (;;) {
      for (const [position, { after, behind = [] }] of waiting) {
        if (running.size >= atOnce || isCancelled()) break;
        if (![...after, ...behind].every((earlier) => hasSucceeded.has(earlier))) continue;
        waiting.delete(position);
        if (after.every((earlier) => hasSucceeded.get(earlier))) running.set(position, run(position));
        else hasSucceeded.set(position, false);
      }
      if (running.size === 0) return this.end();
      await Promise.race(running.values());
    }
  }

  /** @returns whether the job has succeeded */
  async runJob(job: { name: string }, date: string, memo: Record<string, unknown>): Promise<boolean> {
    const { progress } = this;
    const workflowId = backfilledJobId(job.name, date);
    this.#job ??= job.name;
    progress.running.push(workflowId);
    this.#showProgress();
    try {
      await executeChild('fuxiJob', {
        workflowId,
        // Drop the deadline (`due`), which makes no sense for a past date.
        args: [{ ...job, date, due: undefined }],
        memo,
        parentClosePolicy: ParentClosePolicy.REQUEST_CANCEL,
        cancellationType: ChildWorkflowCancellationType.WAIT_CANCELLATION_COMPLETED,
        staticSummary: `${job.name} for ${date.replace('T', ' ')}`,
      });
      progress.done++;
      return true;
    } catch (error) {
      if (this.#failures.length < NAMED_MAX) this.#failures.push(describeFailure(workflowId, error));
      progress.failed.push(workflowId);
      return false;
    } finally {
      progress.running = progress.running.filter((id) => id !== workflowId);
      this.#showProgress();
    }
  }

  /** Throws unless all jobs have succeeded. */
  end(): BackfillProgress {
    const { dates, done, failed } = this.progress;
    this.#showProgress();
    if (isCancelled()) throw new CancelledFailure('the backfill was cancelled');
    if (failed.length === 0) return this.progress;
    const blocked = dates - done - failed.length;
    const others = blocked > 0 ? `; ${blocked} more depended on them, and did not run` : '';
    const message = `${failed.length} of ${dates} jobs did not succeed: ${failed.slice(0, NAMED_MAX).join(', ')}${others}`;
    throw ApplicationFailure.create({ nonRetryable: true, type: 'JobsFailed', message });
  }

  #showProgress(): void {
    const { dates, done, running, failed, notes = [], warnings = [] } = this.progress;
    const jobs = [
      ...running.map((id) => `runs  ${id}`),
      ...notes.slice(0, NAMED_MAX).map((note) => `${warnings.includes(note) ? 'warning' : 'note'}  ${note}`),
    ];
    const calendar = pageUrlOf('calendar', { job: this.#job });
    setCurrentDetails(
      [
        `**${done} of ${dates} done**${failed.length > 0 ? `, ${failed.length} failed` : ''}${calendar ? `. [Calendar](${calendar})` : ''}`,
        '',
        ...(jobs.length > 0 ? codeBlock(jobs.join('\n')) : []),
        ...this.#failures.flat(),
      ].join('\n'),
    );
  }
}

function describeFailure(id: string, error: unknown): string[] {
  const page = error instanceof ChildWorkflowFailure && pageUrlOf('job', { id, run: error.execution.runId ?? undefined });
  const reason = rootCauseOf(error).message.split('\n', 1)[0]!.slice(0, REASON_LENGTH_MAX);
  return ['', `Failed: ${codeSpan(id)}${page ? `. [Logs](${page})` : ''}`, ...codeBlock(reason)];
}
