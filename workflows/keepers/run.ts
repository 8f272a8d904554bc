import {
  ApplicationFailure,
  CancellationScope,
  isCancellation,
  setCurrentDetails,
  setHandler,
  upsertSearchAttributes,
  workflowInfo,
} from '@temporalio/workflow';
import { withCodeBlocks } from '../../services/base/code-block.ts';
import { type ErrorClass, reasonOf } from '../../services/base/errors.ts';
import { schemaProblems } from '../../services/base/problems.ts';
import type { DocumentSchema, KeeperProgress } from '../../services/keepers/contract.ts';
import { SEARCH_ATTRIBUTE_KEYS } from '../dayu/search-attributes.ts';
import { invalidDocument } from '../invalid-document.ts';
import { progressQuery } from '../long-work.ts';
import { rootCauseOf, rootFailureOf } from '../root-cause.ts';

/** What differs between the workflows of the two kinds of *resource*: databases (RDS) and guests (ECS). */
export interface ResourceKind {
  /** Heading in the Web UI. */
  title: string;
  /** The key under which the query `progress` returns the resource's name. */
  field: string;
  applicationOf(name: string): string;
  /** Errors of this class fail the workflow, with their code as the failure's type. */
  error: ErrorClass;
  /** Whether the final phase is recorded before the lock is released. Each kind keeps its order, so that stored histories replay. */
  endsBeforeUnlock: boolean;
}

export function parseDocument<Document>(type: `Invalid${string}`, schema: DocumentSchema<Document>, given: unknown): Document {
  const parsed = schema.safeParse(given);
  if (!parsed.success) throw invalidDocument(type, schemaProblems(parsed.error));
  return parsed.data;
}

/** One run of a workflow that changes a database or a guest. Reports its steps in the query `progress` and in the Web UI. */
export class KeeperRun {
  readonly name: string;
  readonly user: string;
  readonly holder = { workflowId: workflowInfo().workflowId, runId: workflowInfo().runId };
  readonly #kind: ResourceKind;
  readonly #progress: KeeperProgress = { phase: 'running', steps: [], startedAtMs: Date.now() };
  /** The summary of the result, or the reason of the failure. */
  #outcome = '';

  constructor(kind: ResourceKind, name: string, user: string) {
    this.#kind = kind;
    this.name = name;
    this.user = user;
    setHandler(progressQuery, () => ({ [kind.field]: name, ...this.#progress }), { description: 'The steps so far' });
    upsertSearchAttributes([
      { key: SEARCH_ATTRIBUTE_KEYS.user, value: user },
      { key: SEARCH_ATTRIBUTE_KEYS.application, value: kind.applicationOf(name) },
    ]);
    this.#show();
  }

  /** Adds a step to the progress. @returns activity options with the same summary */
  readonly step = (summary: string): { summary: string } => {
    this.#progress.steps.push(summary);
    this.#show();
    return { summary };
  };

  /** Runs `work`, which must take the resource's lock first. Whatever the outcome, records the final phase and calls `unlock`. */
  async main<Result extends { summary: string }>(
    work: () => Promise<Result>,
    unlock: (options: { summary: string }) => Promise<void>,
  ): Promise<Result> {
    let phase: KeeperProgress['phase'] = 'done';
    try {
      const result = await work();
      this.#outcome = result.summary;
      return result;
    } catch (error) {
      phase = isCancellation(error) ? 'cancelled' : 'failed';
      if (phase === 'failed') this.#outcome = reasonOf(rootCauseOf(error));
      if (!(error instanceof this.#kind.error)) throw rootFailureOf(error);
      throw ApplicationFailure.create({ nonRetryable: true, type: error.code, message: error.reason });
    } finally {
      if (this.#kind.endsBeforeUnlock) this.#end(phase);
      await CancellationScope.nonCancellable(() => unlock({ summary: `unlock ${this.name}` }));
      if (!this.#kind.endsBeforeUnlock) this.#end(phase);
    }
  }

  #end(phase: KeeperProgress['phase']): void {
    Object.assign(this.#progress, { phase, finishedAtMs: Date.now() });
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: phase }]);
    this.#show();
  }

  #show(): void {
    const { phase, steps } = this.#progress;
    setCurrentDetails(withCodeBlocks(`${this.#kind.title} **${this.name}**: ${phase}`, this.#outcome, steps.join('\n')));
  }
}
