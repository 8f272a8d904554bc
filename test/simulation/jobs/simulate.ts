/**
 * One world from one seed. Users submit, pause, cancel, retry, promote and undo jobs, while others write the same tables, nodes die and FuxiMaster
 * restarts. The workflows, their cores, FuxiMaster's scheduler and the changes of tables are real. Temporal, the nodes and the activities are models.
 */
import assert from 'node:assert/strict';
import { unversionedName } from '../../../services/fuxi/activities-contract.ts';
import { createActivities, type RunRecord } from './activities.ts';
import { Agenda } from './agenda.ts';
import { Cluster } from './cluster.ts';
import { Model } from './model.ts';
import { Nodes } from './nodes.ts';
import { Programs } from './programs.ts';
import type { Sandbox } from './sandbox.ts';
import { Tables } from './tables.ts';
import { type Run, Temporal } from './temporal.ts';
import { drawWork, TABLES, type Work } from './work.ts';
import { runActivity } from './worker.ts';

const WORKS = 12;
/** All work is submitted within this time, so that jobs overlap. */
const SUBMIT_MS = 40_000;
const LIFE_MS_MAX = 3_600_000;
const TRACE_LINES = 120;

/** How often each thing has happened, such as `done` or the name of an activity. */
export type Counts = Record<string, number>;

export async function simulate(seed: number, sandbox: Sandbox, counts: Counts): Promise<void> {
  const agenda = new Agenda(seed);
  try {
    await new World(agenda, sandbox, counts).run();
  } catch (error) {
    throw new Error(
      `seed ${seed}: ${(error as Error).message}\n${agenda.trace.slice(-Number(process.env.FEITIAN_TRACE_LINES ?? TRACE_LINES)).join('\n')}`,
      { cause: error },
    );
  }
}

class World {
  readonly #agenda: Agenda;
  readonly #counts: Counts;
  readonly #model = new Model();
  readonly #tables = new Tables();
  readonly #temporal: Temporal;
  readonly #cluster: Cluster;
  readonly #recordOf: (runId: string) => RunRecord;
  /** What users have begun or are about to. */
  #pending = 0;
  #submitted = 0;
  #insertedId = 100;

  constructor(agenda: Agenda, sandbox: Sandbox, counts: Counts) {
    this.#agenda = agenda;
    this.#counts = counts;
    const temporal = (this.#temporal = new Temporal(agenda, sandbox));
    const programs = new Programs(agenda, this.#model);
    const nodes = new Nodes(agenda, programs);
    const { exchange } = (this.#cluster = new Cluster(agenda, temporal, nodes));
    const { activities, recordOf } = createActivities(agenda, this.#model, programs, this.#tables);
    this.#recordOf = recordOf;
    const models = { ...activities, exchange, requestContainers: exchange, returnContainers: exchange };
    temporal.onActivity = (call) => {
      this.#count(unversionedName(call.name));
      if (call.name === 'runBatch' || call.name === 'resumeBatch') nodes[call.name](call);
      else runActivity(agenda, models, call);
    };
    temporal.onCancelBatch = ({ taskRunId, container, batch }) => agenda.after(1, () => nodes.cancel(taskRunId, container, batch));
    nodes.onBatchEnded = () => this.#maybeRestartMaster(0.05);
    temporal.onRunEnded.push((run) => this.#checkEnd(run));
  }

  async run(): Promise<void> {
    const agenda = this.#agenda;
    const sometime = (): number => agenda.random.int(SUBMIT_MS);
    for (let i = 0; i < WORKS; i++) this.#later(sometime(), () => this.#begin(drawWork(agenda, `work${i}`)));
    for (let i = agenda.random.int(12); i > 0; i--) agenda.after(sometime(), () => this.#writeBeside());
    for (let i = agenda.random.int(2); i > 0; i--) agenda.after(sometime(), () => this.#cluster.restartMaster());
    for (let i = agenda.random.int(4); i > 0; i--) agenda.after(sometime(), () => this.#cluster.killNode());
    this.#watch(agenda.nowMs());
    for (let version = ''; await agenda.step(); ) {
      const before = version;
      version = `${TABLES.map(this.#tables.versionOf)} ${this.#model.changes}`;
      if (version !== before) this.#model.assertEquals(this.#tables.rowsOf);
    }
  }

  #watch(startMs: number): void {
    this.#cluster.assertNoIdleContainers();
    const open = this.#temporal.openRuns.map(({ workflowId }) => workflowId);
    assert(this.#agenda.nowMs() - startMs < LIFE_MS_MAX, `these never end: ${open}`);
    if (open.length + this.#pending > 0) this.#agenda.after(5_000, () => this.#watch(startMs));
  }

  // ---- users ----

  #begin(work: Work): void {
    this.#model.works.set(work.id, work);
    this.#submit(work, this.#agenda.chance(0.15) ? { trial: true } : {});
  }

  #submit(work: Work, fields: { trial?: true; retryOf?: string; promotes?: string }): void {
    const { chance, random } = this.#agenda;
    const temporal = this.#temporal;
    const id = `${work.id}-${++this.#submitted}`;
    this.#agenda.note(`${id} is submitted: ${JSON.stringify({ ...work.document, ...fields })}`);
    this.#count('jobs');
    temporal.start('fuxiJob', id, { ...work.document, ...fields }, (last) => this.#react(work, fields, last));
    if (chance(0.15)) this.#later(random.int(this.#agenda.oneOf(100, 3_000, 20_000)), () => this.#cancel(id));
    if (chance(0.05)) this.#later(random.int(3_000), () => temporal.update(id, 'setPriority', random.int(10)));
    if (!chance(0.1)) return;
    this.#later(random.int(3_000), () => temporal.update(id, 'pause'));
    this.#resumeUntilEnded(id);
  }

  #cancel(id: string): void {
    this.#temporal.cancel(id);
    this.#maybeRestartMaster(0.7);
  }

  #resumeUntilEnded(id: string): void {
    this.#later(10_000, () => {
      this.#temporal.update(id, 'resume');
      if (this.#temporal.openRuns.some(({ workflowId }) => workflowId === id)) this.#resumeUntilEnded(id);
    });
  }

  #react(work: Work, { trial, promotes }: { trial?: true; promotes?: string }, { ended, runId, workflowId }: Run): void {
    const { chance, random } = this.#agenda;
    const soon = (act: () => void): void => this.#later(random.int(2_000), act);
    if (ended!.status === 'failed' && !trial && !promotes && chance(ended!.type === 'AlreadyRetried' ? 0.3 : 0.7)) {
      work.brokenTask = undefined;
      // Two people may retry the same run.
      for (let i = chance(0.3) ? 2 : 1; i > 0; i--) soon(() => this.#submit(work, { retryOf: runId }));
    }
    if (ended!.status !== 'done') return;
    if (trial) soon(() => this.#submit(work, { promotes: runId }));
    else if (!promotes && this.#recordOf(runId).hasCommitted && chance(0.15))
      soon(() => this.#temporal.start('fuxiUndo', `${workflowId}-undo`, { runId }, ({ ended }) => this.#count(`undo ${ended!.status}`)));
  }

  /** A SQL statement or a compaction. */
  #writeBeside(): void {
    const tables = this.#tables;
    const table = this.#agenda.oneOf(...TABLES);
    const [file] = tables.filesOf(table);
    if (!file) return;
    const kind = this.#agenda.oneOf('insert', 'delete', 'compact');
    this.#agenda.note(`another writer runs ${kind} on ${table}`);
    if (kind === 'compact') return tables.replaceFiles(table, kind, [file], tables.write(tables.rowsIn([file]), file));
    if (kind === 'delete') {
      tables.replaceFiles(table, kind, tables.filesOf(table), []);
      return this.#model.change(table, () => []);
    }
    const row = { ...tables.rowsIn([file])[0]!, id: this.#insertedId++ };
    tables.replaceFiles(table, kind, [], tables.write([row], file));
    this.#model.change(table, (rows) => [...rows, row]);
  }

  /** Its resync then races with the end of a task or of a job. */
  #maybeRestartMaster(share: number): void {
    if (this.#agenda.chance(share)) this.#cluster.restartMaster();
  }

  #later(delayMs: number, act: () => void): void {
    this.#pending++;
    this.#agenda.after(delayMs, () => {
      this.#pending--;
      act();
    });
  }

  // ---- checks ----

  #checkEnd({ workflowType, workflowId, runId, ended, isCancelled, phase }: Run): void {
    this.#count(workflowType);
    if (workflowType !== 'fuxiJob') return;
    const { status, type = '', message } = ended!;
    this.#count(`${status} ${type}`.trim());
    const { isPlanned, isCleaned, hasCommitted, progress } = this.#recordOf(runId);
    assert(isCleaned || !isPlanned, `${workflowId} ends without its clean-up`);
    assert(status !== 'cancelled' || isCancelled, `${workflowId} is cancelled, though nobody asked for that`);
    const causes = ['ProgramFailed', 'TimedOut', 'Conflict', 'AlreadyRetried', 'TrialOutdated'];
    assert(status !== 'failed' || causes.includes(type), `${workflowId} fails without a cause: ${type}: ${message}`);
    if (status === 'continued') return assert(!hasCommitted, `${workflowId} starts again after it has published`);
    assert.equal(phase, status, `the search attribute of ${workflowId} says ${phase}, and it is ${status}`);
    if (!progress) return;
    const saysPublished = progress.isPublished ?? (status === 'done' && !progress.trial);
    assert(saysPublished ? this.#model.isPublished(workflowId) : !hasCommitted, `${workflowId} is wrong about having published`);
  }

  #count(name: string): void {
    this.#counts[name] = (this.#counts[name] ?? 0) + 1;
  }
}
