/** Follows what the programs of a job, a pipeline or a backfill print, as lines with their origin. */
import type { Client } from '@temporalio/client';
import { BACKFILL_TYPES } from '../../../services/fuxi/backfill-contract.ts';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { queryProgress } from '../../temporal/follow-workflow.ts';
import { followRuns, type Run } from './follow-runs.ts';
import { LineSplitter } from './output-lines.ts';
import { type NodePiece, type TailOptions, tailNodes } from './tail-nodes.ts';

export interface Origin {
  /** The id of the job; in a pipeline, of the step's job. */
  job: string;
  runId: string;
  node: string;
  task: string;
  instance: number;
  attempt: number;
}

/** Consecutive output of one attempt. */
export interface Output {
  origin: Origin;
  /** The task, and as much else as is needed to tell the attempt from others. */
  label: string;
  /** Bytes before the lines that the node no longer has. */
  missingBytes: number;
  lines: string[];
  /** Bytes that were left out as the request's `skip` allows. */
  skippedBytes: number;
}

export interface OutputOptions extends Pick<TailOptions, 'warn' | 'signal'> {
  select(): Omit<ReturnType<TailOptions['select']>, 'runId'>;
  onOutput(outputs: Output[]): Promise<void> | void;
  /** Aborts when the caller has seen the workflow end. */
  ended?: AbortSignal;
}

/** Resolves when the workflow has ended and its logs are read, or on abort. Errors: PermissionDenied, Unauthenticated, and those of Temporal. */
export async function followOutput(client: Client, connection: ClusterConnection, root: Run, options: OutputOptions): Promise<void> {
  const { select, onOutput, warn, signal } = options;
  const visit = async (run: Run, ended: AbortSignal): Promise<void> => {
    const labelOf = createLabels(client, run, BACKFILL_TYPES.includes(root.type));
    const open = new Map<string, Pick<Output, 'origin' | 'label'> & { splitter: LineSplitter }>();
    const onPieces = async (pieces: NodePiece[]): Promise<void> => {
      const outputs: Output[] = [];
      for (const piece of pieces) {
        const { node, task, instance, attempt } = piece;
        const origin = { job: run.workflowId, runId: run.runId, node, task, instance, attempt };
        const key = JSON.stringify(origin);
        if (!open.has(key)) open.set(key, { origin, label: await labelOf(origin), splitter: new LineSplitter() });
        const { splitter, label } = open.get(key)!;
        outputs.push(...split(splitter, piece).map((output) => ({ origin, label, ...output })));
        if (piece.isLast) open.delete(key);
      }
      if (outputs.length > 0) await onOutput(outputs);
    };
    await tailNodes(connection, { select: () => ({ ...select(), runId: run.runId }), onPieces, warn, ended, signal });
    // The attempts of a dead node never report their end.
    await onOutput(
      [...open.values()].map(({ splitter, ...from }) => ({ ...from, missingBytes: 0, lines: splitter.end(), skippedBytes: 0 })),
    );
  };
  await followRuns(client, root, { visit, ended: options.ended, signal });
}

function split(splitter: LineSplitter, { missingBytes, bytes, skippedBytes, isLast }: NodePiece): Omit<Output, 'origin' | 'label'>[] {
  const beforeGap = missingBytes > 0 ? [{ missingBytes: 0, lines: splitter.end(), skippedBytes: 0 }] : [];
  const { lines, droppedBytes } = splitter.push(bytes);
  const afterLines = skippedBytes > 0 ? skippedBytes + splitter.skip() : 0;
  return [...beforeGap, { missingBytes, lines: isLast ? [...lines, ...splitter.end()] : lines, skippedBytes: droppedBytes + afterLines }];
}

/** Only the job knows whether instance 0 is a task's only one. If no worker answers, the label has the number. */
function createLabels(client: Client, { workflowId, runId }: Run, namesJob: boolean): (origin: Origin) => Promise<string> {
  let tasks: JobProgress['tasks'] = {};
  const isSingle = async (task: string): Promise<boolean> => {
    if (tasks[task]?.startedAtMs === undefined)
      tasks = (await queryProgress<JobProgress>(client.workflow.getHandle(workflowId, runId)))?.tasks ?? tasks;
    return tasks[task]?.instances === 1;
  };
  const singles = new Map<string, Promise<boolean>>();
  return async ({ task, instance, attempt }) => {
    if (!singles.has(task)) singles.set(task, instance === 0 ? isSingle(task) : Promise.resolve(false));
    const name = instance === 0 && (await singles.get(task)) ? task : `${task} ${instance}`;
    return `${namesJob ? `${workflowId} ` : ''}${name}${attempt > 1 ? `, attempt ${attempt}` : ''}`;
  };
}
