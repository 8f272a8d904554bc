/** The programs of tasks, and the private files that their attempts write. */
import assert from 'node:assert/strict';
import type { AttemptResult, BatchRequest } from '../../../services/fuxi/batch-contract.ts';
import type { Winners } from '../../../services/fuxi/contract.ts';
import { winningAttempt } from '../../../services/fuxi/core/task-master/winners.ts';
import { COMPARED_BYTES_MIN } from '../../../services/fuxi/differences-contract.ts';
import type { Row } from '../../helpers/month/model.ts';
import type { Agenda } from './agenda.ts';
import type { Model } from './model.ts';
import { loadOf, MODES, type TableName } from './work.ts';

type Attempt = BatchRequest['attempts'][number];

/** The private directory of a run. A retry takes it over. */
export interface Directory {
  /** By task, instance and attempt. An attempt that has not succeeded has no `rows`. */
  outputs: Map<string, { node: string; rows?: Row[]; isLost?: true }>;
  instances: Record<string, number>;
  /** The table `totals` when its task was planned. */
  read?: { version: number; rows: Row[] };
}

export class Programs {
  /** By run id. */
  readonly directories = new Map<string, Directory>();
  readonly #agenda: Agenda;
  readonly #model: Model;

  constructor(agenda: Agenda, model: Model) {
    this.#agenda = agenda;
    this.#model = model;
  }

  /** @returns how long the attempt takes */
  begin({ job, task, container }: BatchRequest, { instance, attempt }: Attempt): number {
    const directory = this.directories.get(job.runId);
    assert(directory, `${job.workflowId} starts ${task} without a private directory`);
    if (task === 'notify') assert(this.#model.isPublished(job.workflowId), `${job.workflowId} runs ${task} before it has published`);
    directory.outputs.set(`${task} ${instance}.${attempt}`, { node: container.node });
    return directory.instances[task]! > 2 ? 1 : 50 + this.#agenda.random.int(this.#agenda.oneOf(500, 500, 500, 15_000));
  }

  finish({ job, task, container, input }: BatchRequest, { instance, attempt }: Attempt, ms: number): AttemptResult {
    const work = this.#model.workOf(job.workflowId);
    const directory = this.directories.get(job.runId);
    const failed = { instance, attempt, ok: false, ms, facts: {} } as const;
    if (!directory) return { ...failed, code: 'StorageFailed', message: 'its directory is gone' };
    for (const source of input.kind === 'shuffle' ? input.from : []) {
      const lost = outputsOf(directory, source.task, source.winners).flatMap(({ isLost }, i) => (isLost ? i : []));
      if (lost.length > 0) return { ...failed, code: 'ShuffleLost', message: 'it is lost', lost: { task: source.task, instances: lost } };
    }
    if (task === work.brokenTask) return { ...failed, code: 'ProgramFailed', message: 'it is broken' };
    const instances = directory.instances[task] ?? 1;
    if (this.#agenda.chance(0.05 / instances))
      return { ...failed, code: 'ProgramFailed', message: 'it is flaky', facts: { hasNoErrorText: true } };

    const all = task in MODES ? loadOf(work, task as TableName, directory.read?.rows ?? []).rows : [];
    const rows = all.filter((_, i) => i % instances === instance);
    directory.outputs.set(`${task} ${instance}.${attempt}`, { node: container.node, rows });
    const bytesOut = work.isLarge ? 2 * COMPARED_BYTES_MIN : 100;
    return { instance, attempt, ok: true, ms, bytesIn: 0, bytesOut, recordsIn: 0, recordsOut: rows.length };
  }

  /** Undefined if the run has cleaned up, so that only a late activity can ask. */
  rowsOf(runId: string, { task, winners }: { task: string; winners: Winners }): Row[] | undefined {
    const directory = this.directories.get(runId);
    return directory && outputsOf(directory, task, winners).flatMap(({ rows }) => rows!);
  }

  loseShuffles(node: string): void {
    for (const { outputs } of this.directories.values())
      for (const [name, output] of outputs) if (output.node === node && name.startsWith('source ')) output.isLost = true;
  }
}

function outputsOf({ outputs }: Directory, task: string, winners: Winners) {
  assert(winners.instances > 0, `the output of ${task} is read before the task has finished`);
  return Array.from({ length: winners.instances }, (_, instance) => {
    const output = outputs.get(`${task} ${instance}.${winningAttempt(winners, instance)}`);
    assert(output?.rows, `the winner of ${task} #${instance} has not succeeded`);
    return output;
  });
}
