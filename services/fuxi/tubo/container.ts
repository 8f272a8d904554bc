/**
 * A container on this node: a directory and, while there is work for it, a runner (the process that runs its batches of attempts).
 *
 *     containers/<id>/pid        the runner's pid and start time, so that a restarted Tubo can kill it
 *                     work/      working directory: the package, or the job's uploaded files and those of the program directories
 *                     printed    a pipe: standard output and standard error of the runner (see runner/printed.ts)
 *                     scratch/   spills        tmp/   TMPDIR        programs/   modules fetched from Pangu
 *
 * A runner takes a third of a second of CPU time to start, so it is kept for the next batch. It is replaced if it dies, or if an attempt failed,
 * because the program may have left bad state in memory or on disk. Other tasks with the same memory limit can reuse it:
 * - A runner that has only started commands or run built-in operators has no user code in its memory, and serves any user.
 * - Plain modules (JavaScript without imports) share a runner only with tasks of the same user. Other modules share none.
 * - Inside a sandbox, a runner serves only one job, and a module shares none.
 */
import { chmod, mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { killProcessesWithEnv } from '../../base/process.ts';
import { containerEnvEntry } from '../attempt-contract.ts';
import type { BatchRequest } from '../contract.ts';
import { attemptFailure } from '../runner/failures.ts';
import type { ImageOfTask, RunnerSandbox } from '../runner/messages.ts';
import type { ControlGroup, ControlGroups } from './control-groups.ts';
import { copyPrograms } from './copy-programs.ts';
import type { Packages } from './packages.ts';
import { RunnerProcess } from './runner-process.ts';
import { assertCanIsolate, chownTree, killUser, makeOpenDirectory } from './sandbox.ts';
import type { MonitoredContainer } from './watch-use.ts';

/** The next batch usually arrives within a few round trips to Temporal. A runner that is idle for longer is stopped. */
const IDLE_MS = 30_000;

export interface ContainerOptions {
  directory: string;
  env: Record<string, string>;
  packages: Packages;
  programs: readonly string[];
  sandbox?: RunnerSandbox;
  groups?: ControlGroups;
}

export class Container {
  readonly directory: string;
  readonly #options: ContainerOptions;
  #runner: RunnerProcess | undefined;
  #group: ControlGroup | undefined;
  /** The request of the last batch, whose task's files are currently in the container. */
  #lastRequest: BatchRequest | undefined;
  /** What the runner has run so far: whether any user's module, and for which user (undefined once it has served more than one). */
  #history: { hadModule: boolean; onlyUser: string | undefined } = { hadModule: false, onlyUser: undefined };
  #image: ImageOfTask | undefined;
  #idleTimer: NodeJS.Timeout | undefined;
  #ending: Promise<void> | undefined;

  constructor(options: ContainerOptions) {
    this.#options = options;
    this.directory = options.directory;
  }

  /** Whether the runner is idle and can be reused for this batch, although it has served another task. */
  canTakeOver(request: BatchRequest): boolean {
    return this.#idleTimer !== undefined && this.#canServe(request);
  }

  #canServe(request: BatchRequest): boolean {
    if (!this.#runner?.alive || !this.#lastRequest) return false;
    if (this.#isPrepared(request)) return true;
    const { job, program, resources } = request;
    if (this.#runner.isSpent || this.#lastRequest.resources.memoryMiB !== resources.memoryMiB) return false;
    const hasModule = this.#history.hadModule || 'module' in program;
    // Two jobs must not share a sandbox user.
    if (this.#options.sandbox) return this.#lastRequest.job.runId === job.runId && !hasModule;
    return !hasModule || this.#history.onlyUser === job.user;
  }

  /** Whether the container has this task's files. Compared by job and task, because a large task has several TaskMasters. */
  #isPrepared({ job, task }: BatchRequest): boolean {
    return this.#lastRequest?.job.runId === job.runId && this.#lastRequest.task === task;
  }

  /** Returns the runner for this batch, and starts one if necessary. */
  async runner(request: BatchRequest): Promise<RunnerProcess> {
    this.#stopWaiting();
    if (this.#runner?.alive && this.#isPrepared(request)) return this.#runner;
    await this.#ending;
    if (!this.#canServe(request)) await this.end();
    try {
      assertCanIsolate(request, this.#options.sandbox);
      this.#lastRequest = undefined;
      await this.#prepareFiles(request);
      const { hadModule, onlyUser } = this.#runner ? this.#history : { hadModule: false, onlyUser: request.job.user };
      this.#history = {
        hadModule: hadModule || 'module' in request.program,
        onlyUser: onlyUser === request.job.user ? onlyUser : undefined,
      };
      this.#runner ??= await this.#start(request);
      await this.#group?.limit(request.resources);
      this.#lastRequest = request;
      return this.#runner;
    } catch (error) {
      throw attemptFailure(error);
    }
  }

  async #start({ resources }: BatchRequest): Promise<RunnerProcess> {
    const { directory, env, sandbox } = this.#options;
    const runner = await RunnerProcess.start({ directory, env, memoryMiB: resources.memoryMiB, isSandboxed: sandbox !== undefined });
    const group = await this.#options.groups?.create(runner.pid);
    if (group) runner.whyKilled = () => group.whyKilled();
    this.#group = group;
    return runner;
  }

  /** Puts a task's files into the working directory, and removes those of the previous task. */
  async #prepareFiles(request: BatchRequest): Promise<void> {
    const work = join(this.directory, 'work');
    for (const directory of [work, join(this.directory, 'scratch'), join(this.directory, 'tmp')]) {
      await mkdir(directory, { recursive: true });
      for (const name of await readdir(directory)) await remove(join(directory, name));
    }
    await remove(join(this.directory, 'programs'));
    // Treat modules as ES modules, unless their package says otherwise.
    await writeFile(join(this.directory, 'package.json'), '{ "type": "module" }');
    const archive = request.package ?? request.programs;
    if (archive !== undefined) await this.#options.packages.unpack(archive, work);
    if (request.package === undefined && ('command' in request.program || archive !== undefined))
      await copyPrograms(this.#options.programs, work);
    this.#image = request.image === undefined ? undefined : await this.#options.packages.image(request.image);
    if (!this.#options.sandbox) return;
    await chownTree(this.#options.sandbox.uid, this.directory);
    await chmod(this.directory, 0o700);
  }

  /** Makes the log's directory accessible to the container's user, because the programs open the log as that user. */
  async prepareLog(file: string): Promise<void> {
    if (this.#options.sandbox) await makeOpenDirectory(dirname(file));
  }

  /** The image in which the task's commands run; undefined for the node's own root file system. */
  get image(): ImageOfTask | undefined {
    return this.#image;
  }

  get uid(): number | undefined {
    return this.#options.sandbox?.uid;
  }

  /** What the limit monitor needs: the container's memory limit, and a way to stop its processes when they exceed a limit. */
  get limited(): MonitoredContainer {
    return {
      directory: this.directory,
      pid: this.#idleTimer ? undefined : this.#runner?.pid,
      uid: this.uid,
      memoryMiB: this.#lastRequest?.resources.memoryMiB ?? Number.POSITIVE_INFINITY,
      stopFor: (reason) => {
        void this.#runner?.kill(reason);
        return this.end();
      },
    };
  }

  /** Whether the last attempt left the container as it was. */
  get isTidy(): boolean {
    return this.#runner?.isTidy ?? false;
  }

  /** Call when a batch has ended. If no other batch comes within IDLE_MS, the container is ended, and `ended` is called. */
  rest(ended: () => void): void {
    this.#idleTimer = setTimeout(() => void this.end().then(ended), IDLE_MS);
    this.#idleTimer.unref();
  }

  /** Kills the runner's process group at once, if there is one. */
  async kill(): Promise<void> {
    await this.#runner?.kill();
  }

  /** Kills the runner and removes the directory. */
  end(): Promise<void> {
    this.#stopWaiting();
    this.#ending ??= this.#end().finally(() => {
      this.#ending = undefined;
    });
    return this.#ending;
  }

  async #end(): Promise<void> {
    const runner = this.#runner;
    this.#runner = undefined;
    await runner?.kill();
    // Processes in their own session escape the group kill. Find them by their user, or else by their environment (which they could change).
    if (runner && this.#options.sandbox) await killUser(this.#options.sandbox.uid);
    else if (runner) await killProcessesWithEnv(containerEnvEntry(this.directory));
    await this.#group?.remove();
    this.#group = undefined;
    await remove(this.directory);
  }

  #stopWaiting(): void {
    clearTimeout(this.#idleTimer);
    this.#idleTimer = undefined;
  }
}

/** Retries, because a process that is being killed may still create files. */
function remove(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true, maxRetries: 5, retryDelay: 20 });
}
