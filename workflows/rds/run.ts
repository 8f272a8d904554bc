/** Shared by all RDS workflows: activity proxies, the database's lock, and `DatabaseRun`, whose steps act on its desired state (`record`). */
import { ApplicationFailure, CancellationScope, patched } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import type { DocumentSchema, RecordChange } from '../../services/keepers/contract.ts';
import { applicationOf, type Database, RdsError } from '../../services/rds/contract.ts';
import type { Goal } from '../../services/rds/core/goals.ts';
import type { DatabaseResult, ProgramNeeds } from '../../services/rds/work-contract.ts';
import { activitiesOnNode } from '../dayu/agent-requests.ts';
import { KeeperRun, parseDocument, type ResourceKind } from '../keepers/run.ts';
import { changeRecord, isRolledOut, longActivities, quickActivities, rollOut, stopKeeper } from '../keepers/steps.ts';

export const quickActivity = quickActivities();
/** Activities whose duration depends on the data size. */
export const longActivity = longActivities('7 days', 50);

const DATABASE: ResourceKind = { title: 'Database', field: 'database', applicationOf, error: RdsError, endsBeforeUnlock: true };

export type ObservedDatabase = Awaited<ReturnType<Activities['lookAtDatabase']>>;
export type Inspections = Awaited<ReturnType<Activities['inspectDatabase']>>;

/** Whether this run checks the Postgres binaries, and warns of data loss, before it moves a database. False when replaying older runs. */
export const checksBeforeMoves = (): boolean => patched('rds-guards-moves');

export const failure = (type: RdsError['code'], message: string): ApplicationFailure =>
  ApplicationFailure.create({ nonRetryable: true, type, message });

/** Runs `work` while holding the lock of the document's database. `work` returns the summary. */
export async function withDatabase<Document extends { database: string; user: string }>(
  schema: DocumentSchema<Document>,
  given: unknown,
  work: (run: DatabaseRun, document: Document) => Promise<string>,
): Promise<DatabaseResult> {
  const document = parseDocument('InvalidDatabase', schema, given);
  const { database: name, user } = document;
  const run = new DatabaseRun(DATABASE, name, user);
  const lock = { name, holder: run.holder };
  const locked = async (): Promise<DatabaseResult> => {
    run.record = (await quickActivity.lockDatabase.executeWithOptions({ summary: `lock ${name}` }, [lock])) ?? undefined;
    const summary = await work(run, document);
    return { database: name, summary: [summary, ...run.notes].join('. ') };
  };
  return await run.main(locked, (options) => quickActivity.unlockDatabase.executeWithOptions(options, [lock]));
}

export class DatabaseRun extends KeeperRun {
  /** Notes for the user, appended to the summary. */
  readonly notes = new Set<string>();
  record: Database | undefined;

  get database(): Database {
    if (!this.record) throw failure('UnknownDatabase', `there is no database ${this.name}; see: feitian rds ls`);
    return this.record;
  }

  async updateRecord(change: RecordChange<Database>): Promise<void> {
    this.record = await changeRecord(quickActivity.changeDatabase, { name: this.name, change });
  }

  async observe(): Promise<ObservedDatabase> {
    const observed = await quickActivity.lookAtDatabase.executeWithOptions({ summary: 'ask the instances' }, [this.database]);
    // A keeper reports the settings that it reverted, but forgets them when it restarts. So collect them at each read.
    for (const note of observed.revertedSettings ?? []) this.notes.add(note);
    return observed;
  }

  async inspect(): Promise<Inspections> {
    return checksBeforeMoves()
      ? await longActivity.inspectDatabase.executeWithOptions({ summary: 'ask what the database uses' }, [this.database])
      : {};
  }

  /** Adds the keepers' notes on a restore or an upgrade to the result. */
  async collectNotes(): Promise<void> {
    for (const note of Object.values(await this.inspect()).flatMap((each) => each?.notes ?? [])) this.notes.add(note);
  }

  liveNodes({ up }: ObservedDatabase): string[] {
    return this.database.nodes.filter((node) => up.includes(node));
  }

  waitFor(summary: string, goal: Goal): Promise<string | null> {
    return longActivity.awaitDatabase.executeWithOptions(this.step(summary), [{ name: this.name, goal }]);
  }

  /** Waits until there is a primary, and the rest of `nodes` replicate from it. */
  async waitUntilReady(nodes: readonly string[]): Promise<void> {
    await this.waitFor(nodes.length > 1 ? `wait for the primary and its standbys` : 'wait for the primary', { kind: 'ready', nodes });
  }

  /** Finds or installs the programs on each node. @returns the Postgres versions, in the order of the nodes */
  installPrograms(nodes: readonly string[], needs: ProgramNeeds): Promise<string[]> {
    const programs = [`Postgres ${needs.version}`, ...(needs.patroni ? ['Patroni'] : []), ...(needs.pool ? ['PgBouncer'] : [])];
    const options = this.step(`find or install ${programs.join(' and ')} on ${nodes.join(', ')}`);
    return Promise.all(nodes.map((node) => activitiesOnNode(node).prepareDatabaseNode.executeWithOptions(options, [needs])));
  }

  /** Has Dayu start the keepers on these nodes. */
  async deploy(nodes: readonly string[], { restart = false } = {}): Promise<void> {
    const { summary } = this.step(
      `${restart ? 'restart' : 'start'} the ${nodes.length > 1 ? 'instances' : 'instance'} on ${nodes.join(', ')}`,
    );
    const application = applicationOf(this.name);
    const version = await quickActivity.registerDatabase.executeWithOptions({ summary: 'register the service' }, [this.database]);
    const atOnce = { canary: 0, waveSize: '100%', maxUnavailable: '100%', gate: { bakeMs: 0, healthyWithinMs: 120_000 } };
    const rollout = { application, version, user: this.user, targets: { nodes }, restart, ...atOnce };
    const result = await CancellationScope.nonCancellable(() => rollOut(summary, rollout));
    if (!isRolledOut(result)) throw failure('NotPossible', `the rollout was ${result.outcome}`);
  }

  /** Stops the instances on these nodes, and deletes their files. A node that is down does so when it comes back. */
  async removeInstances(nodes: readonly string[], { up }: ObservedDatabase): Promise<void> {
    if (nodes.length === 0) return;
    const options = this.step(`remove the ${nodes.length > 1 ? 'instances' : 'instance'} on ${nodes.join(', ')}`);
    const remove = async (node: string): Promise<void> => {
      if (up.includes(node)) await stopKeeper(this, applicationOf(this.name), node, options);
      await quickActivity.releaseDatabaseNode.executeWithOptions(options, [{ name: this.name, node, holder: this.holder }]);
    };
    await Promise.all(nodes.map(remove));
  }

  /** Makes a backup and tests restoring it. `isNew` forces a base backup even if one exists. @returns why the test failed, or null */
  backUp({ isNew }: { isNew: boolean }): Promise<string | null> {
    return longActivity.backUpDatabase.executeWithOptions(this.step('make a backup, and restore it as a trial'), [
      { database: this.database, isNew },
    ]);
  }
}
