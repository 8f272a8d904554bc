/** One attempt while a runner has it: its time limit, its checkpoints, and its end when it is told to stop. It may need several runners in turn. */

import { succeeds } from '../../base/errors.ts';
import { within } from '../../base/within.ts';
import type { InputCounts } from '../../datasets/files/open-input.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { createMask } from '../../secrets/client.ts';
import type { AttemptOutcome, AttemptResult, BatchRequest, UsedFiles } from '../batch-contract.ts';
import { FuxiError, usesConnection } from '../contract.ts';
import { describeValues } from '../core/document/for-each.ts';
import { hasOwnProcess } from '../core/document/task-options.ts';
import { publishesSchema } from '../core/kinds/program-facts.ts';
import { joinUsedFiles } from '../core/reuse/used-files.ts';
import { hasCheckpoints } from '../files/local-files.ts';
import { recordedReads, recordReads } from '../files/saved-reads.ts';
import { type FileSettings, GRACE_MS_DEFAULT, NODE_GRACE_MS_MAX, type Rest, type SliceOrder } from '../files-contract.ts';
import type { ReportedTable } from '../progress-contract.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { WaitCause } from '../wait-contract.ts';
import type { CallTurns } from './call-turns.ts';
import { type Checkpoint, CheckpointStore } from './checkpoint-store.ts';
import { Checkpoints } from './checkpoints.ts';
import type { Container } from './container.ts';
import { addToLog } from './printed-pipe.ts';
import type { RunnerProcess } from './runner-process.ts';
import { processesBelow, warnPrograms } from './warn-programs.ts';

/** Length of an instance's values of `forEach` in its failure message. */
const VALUES_TEXT_MAX = 100;
const WARNINGS_MAX = 3;

interface Surroundings {
  container: Container;
  pangu: PanguClient;
  onRest(rest: Rest): void;
  onTables(tables: ReportedTable[]): void;
  onWait(cause: WaitCause | undefined): void;
  onWarning(text: string): void;
  turns: CallTurns;
}

export class AttemptRun {
  /** For the next runner. */
  order: SliceOrder & Pick<FileSettings, 'saved'>;
  readonly #request: BatchRequest;
  readonly #surroundings: Surroundings;
  readonly #store: CheckpointStore | undefined;
  readonly #isBackup: boolean;
  #runner: RunnerProcess | undefined;
  #rest: Rest | undefined;
  #stopped: FuxiError | undefined;
  /** The last report of `#recordReads`, as JSON. */
  #recordedReads: string | undefined;

  constructor(
    request: BatchRequest,
    { instance, attempt, backup, ...order }: BatchRequest['attempts'][number],
    surroundings: Surroundings,
  ) {
    const { saved } = request;
    this.#request = request;
    this.#surroundings = surroundings;
    this.#isBackup = backup;
    this.order = { ...order, saved: saved && { ...saved, mayExist: saved.mayExist || attempt > 1 } };
    if (hasCheckpoints(request)) this.#store = new CheckpointStore(surroundings.pangu, request, { instance, attempt });
  }

  get earlierCheckpoints(): CheckpointStore | undefined {
    return this.order.saved?.mayExist ? this.#store : undefined;
  }

  /** The attempt fails with this reason, whatever its program does next. @returns false if no program runs */
  stop(reason: FuxiError): boolean {
    const [runner, { program, graceMs = GRACE_MS_DEFAULT }] = [this.#runner, this.#request];
    if (!runner || this.#stopped) return runner !== undefined;
    this.#stopped = reason;
    const waitMs = reason.code === 'NodeLost' ? Math.min(graceMs, NODE_GRACE_MS_MAX) : graceMs;
    if (hasOwnProcess(program)) void succeeds(warnPrograms(runner, this.#surroundings.container.uid, waitMs)).then(() => runner.kill());
    else if (usesConnection(program)) void succeeds(within(waitMs, runner.announceStop())).then(() => runner.kill());
    else void runner.kill();
    return true;
  }

  /** @returns undefined if the attempt needs a new runner */
  async runIn(
    runner: RunnerProcess,
    assignment: AttemptAssignment,
    checkpoint: Checkpoint | undefined,
    onProgress: (counts: InputCounts) => void,
  ): Promise<AttemptResult | undefined> {
    const { instance, attempt, timeoutMs } = assignment;
    const checkpoints = this.#checkpointsOf(assignment);
    if (checkpoint) await checkpoints!.restore(checkpoint);
    // A backup attempt would remove the checkpoints of the attempt that it races.
    if (!this.#isBackup) checkpoints?.watch();
    const late = (): unknown =>
      this.stop(new FuxiError('TimedOut', `the attempt did not end within the task's timeout of ${timeoutMs! / 1_000} s`));
    const timer = timeoutMs === undefined ? undefined : setTimeout(late, timeoutMs);
    runner.onRest = (rest) => this.#leave(rest);
    // A user's module runs in the runner, and could send such messages too.
    runner.onTables = publishesSchema(assignment.program) ? this.#surroundings.onTables : () => {};
    runner.onWait = usesConnection(assignment.program) ? this.#surroundings.onWait : () => {};
    const ended = new AbortController();
    runner.onQuestion = (question) =>
      question === 'turn' ? this.#surroundings.turns.take(this.#request.callIntervalsMs ?? {}, ended.signal) : this.#recordReads();
    this.#runner = runner;
    const running = runner.run(assignment, onProgress).then(async (result) => {
      ended.abort();
      this.#runner = undefined;
      clearTimeout(timer);
      if (this.#stopped || result?.ok === false) await runner.kill();
      await checkpoints?.end();
      return result;
    });
    this.#surroundings.container.isNeededUntil = succeeds(running);
    const result = await running;
    if (this.#stopped)
      return masked(
        { instance, attempt, ok: false, ms: result?.ms ?? 0, code: this.#stopped.code, message: this.#stopped.reason },
        assignment,
      );
    if (!result && this.order.saved) this.order.saved.mayExist = true;
    if (!result?.ok) return result && masked(result, assignment);
    return { ...result, ...(this.#rest && { rest: this.#rest }), ...(checkpoint && { isResumed: true }) };
  }

  /** The files that a successful attempt depends on. Undefined if any may have been read. */
  async usedFiles({ isResumed }: AttemptOutcome): Promise<UsedFiles | undefined> {
    const [{ container, pangu }, { saved }] = [this.#surroundings, this.#request];
    if (!isResumed) return container.usedFiles();
    return saved?.isKept && joinUsedFiles([container.usedFiles(), await recordedReads(pangu, saved.directory).catch(() => undefined)]);
  }

  async #recordReads(): Promise<void> {
    const [{ container, pangu }, { saved }] = [this.#surroundings, this.#request];
    if (!saved?.isKept) return;
    const used = container.usedFiles();
    if (JSON.stringify([used]) !== this.#recordedReads) await recordReads(pangu, saved.directory, used);
    this.#recordedReads = JSON.stringify([used]);
  }

  #leave(rest: Rest): void {
    this.#rest = rest;
    this.order = { saved: this.order.saved, slice: { from: this.order.slice?.from ?? 0, to: rest.from } };
    this.#surroundings.onRest(rest);
  }

  #checkpointsOf({ logFile, masked = [] }: AttemptAssignment): Checkpoints | undefined {
    const { container, onWarning } = this.#surroundings;
    const [mask, warnings] = [createMask(masked), new Set<string>()];
    const say = (line: string): Promise<void> =>
      addToLog(logFile, Buffer.from(`feitian: ${mask.text(line)}\n`), container.uid).catch(() => {});
    return (
      this.#store &&
      new Checkpoints({
        store: this.#store,
        directory: container.taskPath('checkpoint'),
        uid: container.uid,
        isGang: (this.#request.gang?.size ?? 1) > 1,
        processes: async () => (this.#runner?.alive ? (await processesBelow(this.#runner.pid)).own.map(({ pid }) => pid) : []),
        isStopping: () => this.#stopped !== undefined,
        // No work may count before all nodes can get the libraries that have made it.
        beforeCommit: () => Promise.all([container.librariesStored, this.#recordReads()]),
        say,
        warn: (text) => {
          if (warnings.has(text) || warnings.size >= WARNINGS_MAX) return;
          warnings.add(text);
          void say(text);
          onWarning(mask.text(text));
        },
        refuse: (error) => {
          if (!this.stop(error)) this.#stopped ??= error;
        },
      })
    );
  }
}

function masked(result: AttemptResult & { ok: false }, { values, masked = [] }: AttemptAssignment): AttemptResult {
  const mask = createMask(masked);
  // The values are masked before they are cut, because a part of a secret would not be recognized.
  const suffix = values ? ` (with ${mask.text(describeValues(values)).slice(0, VALUES_TEXT_MAX)})` : '';
  // Suggested types name columns, which come from the data.
  const json = JSON.stringify(result.facts?.suggestion ?? '');
  const facts = { ...result.facts, ...(mask.text(json) !== json && { suggestion: undefined }) };
  return { ...result, facts, message: mask.text(result.message).replace(/$/m, () => suffix) };
}
