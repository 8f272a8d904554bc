/** Plays the events of a scenario, and compares the tables and their states with the model after each. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { promotionOf, resultOf, startUndo } from '../../../infra/operations/trials.ts';
import { applySchedule, scheduleHandle } from '../../../infra/temporal/job-schedules.ts';
import { ALREADY_RETRIED } from '../../../services/fuxi/request-contract.ts';
import { lineageClient } from '../../../services/lineage/client.ts';
import { FRESHNESS } from '../../../services/lineage/contract.ts';
import { describeReason } from '../../../services/lineage/core/describe-reason.ts';
import { followAdvice } from './advice.ts';
import { deploy, mistakesOf } from './deploy.ts';
import { callLogOf, dateOf, documentOf, nameOf, taskOf, valueColumnOf } from './document.ts';
import { write } from './model.ts';
import { type EndedRun, isPublished, PlayedJob, type Run } from './played-job.ts';
import { repair } from './repair.ts';
import type { Edit, MonthEvent, Scenario } from './scenario.ts';
import type { Servers } from './servers.ts';
import type { Failure } from './shrink.ts';
import { databaseSource, fileSource } from './source.ts';
import { allowedStates } from './states.ts';

/** Each table of a job may refuse two columns, a label and an append. */
const REFUSALS_MAX = 7;
const TRACE_LINES = 60;

export async function play(servers: Servers, scenario: Scenario): Promise<Failure | undefined> {
  const month = new Month(servers);
  await month.begin(scenario);
  try {
    for (const event of scenario.events) await month.play(event);
    return undefined;
  } catch (error) {
    const reason = error instanceof assert.AssertionError ? error.message : (error as Error).stack;
    return { scenario: { ...scenario, events: month.events }, message: [...month.trace.slice(-TRACE_LINES), reason].join('\n') };
  } finally {
    await month.applySchedules([]);
  }
}

class Month {
  readonly jobs: PlayedJob[] = [];
  readonly events: MonthEvent[] = [];
  readonly trace: string[] = [];
  readonly client: Servers['cluster']['temporal'];
  readonly #servers: Servers;
  readonly #calls = new Set<string>();
  /** The ids of the failed runs that were run again. */
  readonly #runAgainIds = new Set<string>();
  #scheduled = new Map<string, string>();

  constructor(servers: Servers) {
    this.#servers = servers;
    this.client = servers.cluster.temporal;
  }

  say = (line: string) => void this.trace.push(line);

  async begin({ jobs }: Scenario): Promise<void> {
    const [servers, prefix] = [this.#servers, randomBytes(4).toString('hex')];
    for (const [index, shape] of jobs.entries()) {
      const [id, { reads }] = [`m${prefix}_${index}`, shape];
      await servers.postgres(`create schema ${id}`);
      const input =
        typeof reads === 'number' ? this.jobs[reads]! : await (reads === 'files' ? fileSource : databaseSource)(servers, id, shape);
      this.jobs.push(new PlayedJob(servers, id, shape, input, this.say));
    }
    await this.applySchedules();
  }

  async applySchedules(jobs = this.jobs): Promise<void> {
    const wanted = new Map(jobs.map((job) => [nameOf(job), JSON.stringify(documentOf(job))]));
    for (const name of this.#scheduled.keys()) if (!wanted.has(name)) await scheduleHandle(this.client, name).delete();
    for (const [name, text] of wanted) if (this.#scheduled.get(name) !== text) await applySchedule(this.client, JSON.parse(text));
    this.#scheduled = wanted;
  }

  async play(event: MonthEvent): Promise<void> {
    this.say(JSON.stringify(event));
    this.events.push(event);
    const job = this.jobs[event.job]!;
    const runs = job.runs.length;
    await this.#act(job, event, dateOf(Math.max(0, event.day - (('ago' in event && event.ago) || 0))));
    if (job.runs.length > runs) for (const target of job.targets) await target.backUp();
    for (const each of this.jobs) await this.#checkState(each);
    for (const each of this.jobs) this.#checkCalls(each, event);
  }

  /** Only runs that overlap may pay for the same rows. */
  #checkCalls(job: PlayedJob, event: MonthEvent): void {
    if (!existsSync(callLogOf(job))) return;
    const calls = readFileSync(callLogOf(job), 'utf8').split('\n').slice(0, -1);
    rmSync(callLogOf(job));
    for (const call of event.kind === 'overlap' ? new Set(calls) : calls) {
      assert(!this.#calls.has(call), `the function has got the same row twice: ${call}`);
      this.#calls.add(call);
    }
  }

  async #checkState(job: PlayedJob): Promise<void> {
    if (!job.target('inside')) return;
    const { records } = await lineageClient(this.#servers.cluster.kuafu, 'local').tableStates({ tables: [job.id] });
    const allowed = await allowedStates(job);
    const [{ freshness, reasons } = { freshness: undefined, reasons: [] }] = records;
    assert(
      freshness ? allowed.includes(freshness) : allowed.length === FRESHNESS.length,
      `${job.id} is ${freshness}, not ${allowed.join(' or ')}: ${reasons.map(describeReason).join('; ')}`,
    );
  }

  async #act(job: PlayedJob, event: MonthEvent, date: string): Promise<unknown> {
    switch (event.kind) {
      case 'run':
        return this.#checkCost(job, await this.#run(job, date));
      case 'row':
        return job.source?.setRow(date, event.id, event.v);
      case 'sourceColumn':
      case 'sourceView':
        return job.source!.toggle!(event.kind);
      case 'migration':
        return this.#migrate(job, date, event.runsFirst);
      case 'edit':
        return this.#edit(job, event.edit);
      case 'damage':
        job.damagedAt[event.side] = job.runs.length;
        return job.target(event.side)!.damage(event.how);
      case 'failCheck':
        await job.source?.setRow(date, 0, null);
        await job.settle(await job.submit(await job.prepare(date)));
        return job.source?.setRow(date, 0, event.day);
      case 'failExport':
        return job.target('outside')!.whileClosed(async () => job.settle(await job.submit(await job.prepare(date)), 'ConnectionRefused'));
      case 'rebuild':
      case 'acceptRows':
        return this.#settleKeptRows(job, date, event.kind);
      case 'retry':
        return this.#retry(job);
      case 'runAgain':
        return this.#runAgain(job);
      case 'overlap':
        return this.#overlap(job, date, event.edit);
      case 'trial':
        return (job.trial = await job.settle(await job.submit(await job.prepare(date), { trial: true })));
      case 'promote':
        return this.#promote(job);
      case 'undo':
        return this.#undo(job);
      case 'repair':
        return repair(this, event);
    }
  }

  #edit(job: PlayedJob, edit: Edit): Promise<void> {
    job.code = { ...job.code, [edit]: !job.code[edit] };
    return this.applySchedules();
  }

  /** The plan must find the broken query, and accept the corrected one while the copy still has the old name. */
  async #migrate(job: PlayedJob, date: string, runsFirst: boolean | undefined): Promise<void> {
    const known = await mistakesOf(this.client, job);
    const corrected = { ...job.code, migration: !job.code.migration };
    await job.source!.renameValues!(valueColumnOf(corrected));
    job.isMigrated = corrected.migration;
    if (runsFirst) await job.settle(await job.submit(await job.prepare(date)));
    const found = await mistakesOf(this.client, job);
    assert(
      found.some((mistake) => mistake.includes(`does not have a column named "${valueColumnOf(job.code)}"`)),
      `the plan has missed the broken query: ${found.join('\n')}`,
    );
    job.code = corrected;
    await deploy(this.client, job, known);
    this.#scheduled.set(nameOf(job), JSON.stringify(documentOf(job)));
  }

  /** Follows the advice of each refusal, until the run succeeds or fails for another reason. */
  async #run(job: PlayedJob, date: string): Promise<EndedRun> {
    for (let refusals = 0; refusals <= REFUSALS_MAX; refusals++) {
      const run = await job.settle(await job.submit(await job.prepare(date)));
      if (!run.failure || !job.refusalsOf(run).includes(run.failure.type)) {
        job.code = { ...job.code, cleared: undefined };
        await this.applySchedules();
        return run;
      }
      assert(!isPublished(run), 'a table has refused the rows only after the job had published');
      await followAdvice(job, run);
    }
    assert.fail('the advice of the refusals does not help');
  }

  /** Doing all work in each run would give the right tables too. */
  #checkCost(job: PlayedJob, { failure, progress, load, date }: EndedRun): void {
    const kinds = this.events.filter((event) => this.jobs[event.job] === job || event.kind === 'repair').map(({ kind }) => kind);
    const [previous, task] = [job.runs.at(-2), progress.tasks[taskOf(job)]!];
    if (failure || !previous || previous.failure) return;
    if (job.shape.reads === 'changes' && /run,(row,)*run$/.test(kinds.join()))
      assert(task.recordsOut < load!.rows.length, 'the run has read the unchanged rows too');
    if (job.shape.reads === 'files' && kinds.join().endsWith('run,run') && previous.date === date)
      assert(task.skipped, 'an unchanged task has run');
  }

  /** A rebuild may be refused only if it would remove a row. */
  async #settleKeptRows(job: PlayedJob, date: string, keptRows: Run['keptRows'] & string): Promise<unknown> {
    const run = await job.submit({ ...(await job.prepare(date)), keptRows }, { [keptRows]: [taskOf(job)] });
    const removesRow = job.target('inside')!.expected?.rows.some((row) => !run.load?.rows.some(({ id }) => id === row.id));
    return job.settle(run, ...(keptRows === 'rebuild' && removesRow ? ['InvalidJob'] : []));
  }

  async #runAgain(job: PlayedJob): Promise<void> {
    const failed = job.runs.findLast(({ failure }) => failure);
    if (!failed) return;
    const { date, code, document, runId, handle } = failed;
    const run = await job.prepare(date, { code, document });
    const started = await this.#servers.cluster.submit({ runAgain: handle.workflowId, runId });
    await job.settle(await job.awaitEnd(run, started));
    this.#runAgainIds.add(runId);
  }

  async #retry(job: PlayedJob): Promise<unknown> {
    const index = job.runs.findLastIndex(({ failure }) => failure);
    const [failed, later] = [job.runs[index], job.runs.slice(index + 1)];
    if (!failed || later.some(({ handle }) => handle.workflowId === failed.handle.workflowId)) return;
    const { date, code, document, runId: retryOf, handle } = failed;
    if (this.#runAgainIds.has(retryOf)) {
      const { failure } = await job.submit(failed, { retryOf });
      assert.equal(failure?.type, ALREADY_RETRIED, 'a run was retried after it had been run again');
      return job.compare();
    }
    // A pipeline always starts from its first step.
    if (!isPublished(failed) || job.shape.pipeline)
      return job.settle(await job.submit(await job.prepare(date, { code, document }), { retryOf }, handle.workflowId));

    const [target, newer] = [job.target('outside')!, later.filter(({ failure }) => !failure)];
    // The model does not order a late export and a change in SQL.
    if (newer.length > 0 && job.damagedAt.outside > job.runs.indexOf(newer[0]!)) return;
    const run = await job.submit(failed, { retryOf }, handle.workflowId);
    if (run.failure) {
      const mayRefuse = newer.length > 0 || job.damagedAt.outside > index || job.refusalsOf(run).length > 0;
      assert(mayRefuse, `the model knows no reason for: ${run.failure.message}`);
      job.runs.push(run);
      await job.compare();
      return this.#run(job, date);
    }
    job.runs.push({ ...run, isUndone: true });
    // A newer export of the same input makes this one needless.
    const isDated = JSON.stringify(document.tasks).includes('{date}');
    if (newer.some((each) => !isDated || each.date === date) && !(await job.difference())) return;
    const before = newer[0] ? newer[0].outside : target.expected;
    target.expected = [failed, ...newer].reduce((table, { load }) => write(job.shape, 'outside', table, load!), before);
    return job.compare();
  }

  /** Two runs with different code must give what they give one after the other, in either order. */
  async #overlap(job: PlayedJob, date: string, edit: Edit): Promise<void> {
    const first = await job.prepare(date);
    await this.#edit(job, edit);
    const runs = await Promise.all([first, await job.prepare(date)].map((run) => job.submit(run)));
    for (const [i, run] of runs.entries()) job.judge(run, ...(runs[1 - i]!.failure ? [] : ['ConnectionRefused']));
    for (const run of runs) job.record(run);
    if (!(await job.difference())) return;
    const [before] = job.runs.splice(-2);
    for (const target of job.targets) target.expected = before![target.side];
    for (const run of runs.reverse()) job.record(run);
    await job.compare();
  }

  async #promote(job: PlayedJob): Promise<void> {
    const { trial } = job;
    job.trial = undefined;
    if (!trial || trial.failure) return;
    const document = await promotionOf(this.client, await trial.handle.describe());
    const run = await job.awaitEnd(trial, await this.#servers.cluster.submit(document, trial.handle.workflowId));
    const previous = this.events.at(-2)!;
    const isCurrent = previous.kind === 'trial' && this.jobs[previous.job] === job;
    await job.settle(run, ...(isCurrent ? [] : ['TrialOutdated', 'ConnectionRefused']));
  }

  /** Only the last run is undone, and only if nothing else has changed its table. So the undo must succeed. */
  async #undo(job: PlayedJob): Promise<void> {
    const [run, target] = [job.runs.at(-1), job.target('inside')];
    const last = this.events.findLast((event) => this.jobs[event.job] === job && event.kind !== 'undo');
    if (!run || !target || run.failure || run.isUndone || job.damagedAt.inside === job.runs.length || last?.kind === 'overlap') return;
    await resultOf(await startUndo(this.client, await run.handle.describe()));
    run.isUndone = true;
    target.expected = run.inside;
    await job.compare();
  }
}
