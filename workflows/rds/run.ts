/** What all RDS workflows share: the database's lock, progress reporting, and common steps. */
import {
  ActivityCancellationType,
  ApplicationFailure,
  CancellationScope,
  executeChild,
  isCancellation,
  ParentClosePolicy,
  patched,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  upsertSearchAttributes,
  uuid4,
  workflowInfo,
} from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { codeBlock } from '../../services/base/code-block.ts';
import { schemaProblems } from '../../services/base/problems.ts';
import { type RolloutResult, rolloutWorkflowId } from '../../services/dayu/contract.ts';
import { applicationOf, type Database, RdsError } from '../../services/rds/contract.ts';
import type { Goal } from '../../services/rds/core/goals.ts';
import type { DatabaseProgress, DatabaseResult, DocumentSchema, Needs } from '../../services/rds/work-contract.ts';
import { agentOf, describeAgentFailure } from '../dayu/agent-requests.ts';
import { SEARCH_ATTRIBUTE_KEYS } from '../dayu/search-attributes.ts';
import { invalidDocument } from '../invalid-document.ts';
import { progressQuery } from '../long-work.ts';
import { rootFailureOf } from '../root-cause.ts';

const retry = { initialInterval: '200 milliseconds', maximumInterval: '3 seconds' } as const;
export const quick = proxyActivities<Activities>({ startToCloseTimeout: '30 seconds', retry });
/** Activities whose duration depends on the data size. */
export const long = proxyActivities<Activities>({
  startToCloseTimeout: '7 days',
  heartbeatTimeout: '15 seconds',
  retry: { ...retry, maximumAttempts: 50 },
  cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
});

export type Facts = Awaited<ReturnType<Activities['lookAtDatabase']>>;
export type Inspections = Awaited<ReturnType<Activities['inspectDatabase']>>;
type RecordChange = Parameters<Activities['changeDatabase']>[0]['change'];

/** Whether this run checks builds and warns of losses before the data moves. False when replaying runs from before this patch. */
export const guardsMoves = (): boolean => patched('rds-guards-moves');

export const failure = (type: RdsError['code'], message: string): ApplicationFailure =>
  ApplicationFailure.create({ nonRetryable: true, type, message });

/** Runs `work` while holding the lock of the document's database. `work` returns the summary. */
export async function withDatabase<Document extends { database: string; user: string }>(
  schema: DocumentSchema<Document>,
  given: unknown,
  work: (run: DatabaseRun, document: Document) => Promise<string>,
): Promise<DatabaseResult> {
  const parsed = schema.safeParse(given);
  if (!parsed.success) throw invalidDocument('InvalidDatabase', schemaProblems(parsed.error));
  const { database: name, user } = parsed.data;
  const run = new DatabaseRun(name, user);
  setHandler(progressQuery, () => run.progress, { description: 'The steps so far' });
  upsertSearchAttributes([
    { key: SEARCH_ATTRIBUTE_KEYS.user, value: user },
    { key: SEARCH_ATTRIBUTE_KEYS.application, value: applicationOf(name) },
  ]);
  const lock = { name, holder: run.holder };
  try {
    run.record = (await quick.lockDatabase.executeWithOptions({ summary: `lock ${name}` }, [lock])) ?? undefined;
    const summary = await work(run, parsed.data);
    run.end('done');
    return { database: name, summary: [summary, ...run.notes].join('. ') };
  } catch (error) {
    run.end(isCancellation(error) ? 'cancelled' : 'failed');
    throw error instanceof RdsError ? failure(error.code, error.reason) : rootFailureOf(error);
  } finally {
    await CancellationScope.nonCancellable(() => quick.unlockDatabase.executeWithOptions({ summary: `unlock ${name}` }, [lock]));
  }
}

export class DatabaseRun {
  readonly name: string;
  readonly holder = { workflowId: workflowInfo().workflowId, runId: workflowInfo().runId };
  readonly progress: DatabaseProgress;
  /** Notes for the user, appended to the summary. */
  readonly notes = new Set<string>();
  record: Database | undefined;
  readonly #user: string;

  constructor(name: string, user: string) {
    this.name = name;
    this.#user = user;
    this.progress = { database: name, phase: 'running', steps: [], startedAtMs: Date.now() };
  }

  get database(): Database {
    if (!this.record) throw failure('UnknownDatabase', `there is no database ${this.name}; see: feitian rds ls`);
    return this.record;
  }

  /** Adds a step to the progress. @returns activity options with the same summary */
  step(summary: string): { summary: string } {
    this.progress.steps.push(summary);
    this.#show();
    return { summary };
  }

  end(phase: DatabaseProgress['phase']): void {
    Object.assign(this.progress, { phase, finishedAtMs: Date.now() });
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: phase }]);
    this.#show();
  }

  /** Updates the record. Not cancellable, so that the workflow always knows what the record says. */
  async change(change: RecordChange): Promise<void> {
    const summary = `record ${Object.keys(change).join(', ')}`;
    this.record = await CancellationScope.nonCancellable(() =>
      quick.changeDatabase.executeWithOptions({ summary }, [{ name: this.name, change }]),
    );
  }

  async readFacts(): Promise<Facts> {
    const facts = await quick.lookAtDatabase.executeWithOptions({ summary: 'ask the instances' }, [this.database]);
    // Collected here, because a keeper forgets these notes when it restarts.
    for (const note of facts.revertedSettings ?? []) this.notes.add(note);
    return facts;
  }

  async inspect(): Promise<Inspections> {
    return guardsMoves() ? await long.inspectDatabase.executeWithOptions({ summary: 'ask what the database uses' }, [this.database]) : {};
  }

  /** Adds the keepers' notes on a restore or an upgrade to the result. */
  async collectNotes(): Promise<void> {
    for (const note of Object.values(await this.inspect()).flatMap((each) => each?.notes ?? [])) this.notes.add(note);
  }

  /** The nodes of the database that are up. */
  upOf({ up }: Facts): string[] {
    return this.database.nodes.filter((node) => up.includes(node));
  }

  until(summary: string, goal: Goal): Promise<string | null> {
    return long.awaitDatabase.executeWithOptions(this.step(summary), [{ name: this.name, goal }]);
  }

  /** Waits until there is a primary, and the rest of `nodes` replicate from it. */
  async untilReady(nodes: readonly string[]): Promise<void> {
    await this.until(nodes.length > 1 ? `wait for the primary and its standbys` : 'wait for the primary', { kind: 'ready', nodes });
  }

  /** Finds or installs the programs on each node. @returns the Postgres versions, in the order of the nodes */
  prepare(nodes: readonly string[], needs: Needs): Promise<string[]> {
    const programs = [`Postgres ${needs.version}`, ...(needs.patroni ? ['Patroni'] : []), ...(needs.pool ? ['PgBouncer'] : [])];
    const options = this.step(`find or install ${programs.join(' and ')} on ${nodes.join(', ')}`);
    return Promise.all(nodes.map((node) => agentOf(node).prepareDatabaseNode.executeWithOptions(options, [needs])));
  }

  /** Has Dayu start the keepers on these nodes. */
  async deploy(nodes: readonly string[], { restart = false } = {}): Promise<void> {
    const { summary } = this.step(
      `${restart ? 'restart' : 'start'} the ${nodes.length > 1 ? 'instances' : 'instance'} on ${nodes.join(', ')}`,
    );
    const application = applicationOf(this.name);
    const version = await quick.registerDatabase.executeWithOptions({ summary: 'register the service' }, [this.database]);
    const atOnce = { canary: 0, waveSize: '100%', maxUnavailable: '100%', gate: { bakeMs: 0, healthyWithinMs: 120_000 } };
    // Not cancellable, because the next step needs the service's lock.
    const result: RolloutResult = await CancellationScope.nonCancellable(() =>
      executeChild('dayuRollout', {
        workflowId: rolloutWorkflowId(application, uuid4().slice(0, 6)),
        args: [{ application, version, user: this.#user, targets: { nodes }, restart, ...atOnce }],
        parentClosePolicy: ParentClosePolicy.ABANDON,
        staticSummary: summary,
      }),
    );
    if (result.outcome !== 'done' && result.outcome !== 'unchanged') throw failure('NotPossible', `the rollout was ${result.outcome}`);
  }

  /** Stops the instances on these nodes, and deletes their files. A node that is down does so when it comes back. */
  async release(nodes: readonly string[], { up }: Facts): Promise<void> {
    if (nodes.length === 0) return;
    const options = this.step(`remove the ${nodes.length > 1 ? 'instances' : 'instance'} on ${nodes.join(', ')}`);
    const release = async (node: string): Promise<void> => {
      const order = { application: applicationOf(this.name) };
      if (up.includes(node))
        await agentOf(node)
          .removeApplication.executeWithOptions(options, [order])
          .catch((error) => this.step(describeAgentFailure(node, error)));
      await quick.releaseDatabaseNode.executeWithOptions(options, [{ name: this.name, node, holder: this.holder }]);
    };
    await Promise.all(nodes.map(release));
  }

  /** `isNew`: make a base backup even if one exists. @returns why its test restore failed, or null */
  backUp({ isNew }: { isNew: boolean }): Promise<string | null> {
    return long.backUpDatabase.executeWithOptions(this.step('make a backup, and restore it as a trial'), [
      { database: this.database, isNew },
    ]);
  }

  #show(): void {
    const { phase, steps } = this.progress;
    setCurrentDetails([`Database **${this.name}**: ${phase}`, '', ...codeBlock(steps.join('\n'))].join('\n'));
  }
}

/** Runs `work`. If it fails or is cancelled, `undo` runs to completion before the error is rethrown. */
export async function orUndo<T>(work: () => Promise<T>, undo: (error: unknown) => Promise<void>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    await CancellationScope.nonCancellable(() => undo(error));
    throw error;
  }
}
