/**
 * Provides the libraries of jobs on one node: from the node's cache, else from Pangu, else by an install. Pangu decides what a key contains, so all
 * nodes use the same files. A lock in Nuwa lets only one node install. It ends with that node's session, and only saves work: two installs at once
 * would both store a complete archive.
 */
import { chmod } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/log.ts';
import { Slots } from '../base/slots.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import type { PanguClient } from '../pangu/contract.ts';
import { ArchiveStore } from './archive-store.ts';
import { type Installer, type Language, LibraryError, type ProvidedLibraries } from './contract.ts';
import { failureMessage } from './core/failure-message.ts';
import type { InstallPlan } from './core/project.ts';
import { type CacheEntry, LocalCache } from './local-cache.ts';
import { type Platform, probePlatform } from './platform.ts';
import { installKey, RESULT_DIRECTORY, stageInstall } from './stage-install.ts';
import { createVirtualEnvironment } from './virtual-environment.ts';

const LOCKS_PATH = '/fuxi/libraries';
/** A probe starts an interpreter, so its answer is reused for this long. */
const PLATFORM_CACHE_MS = 60_000;
const WAIT_NOTICE_AFTER_MS = 5_000;
const OUTPUT_TAIL_BYTES = 64 * 1024;

export interface LibrariesOptions {
  /** The node's cache. Sandboxed programs must be able to reach it. */
  directory: string;
  pangu: PanguClient;
  nuwa: NuwaClient;
  log: Logger;
  /** The node's variables, which have its index settings. */
  env: NodeJS.ProcessEnv;
}

export interface ProvideOptions {
  /** The directory that the plans were made for. */
  project: string;
  /** Groups share no installs, because an installer runs code that can change the result. */
  quotaGroup: string;
  installer: Installer;
  signal: AbortSignal;
}

interface InstallRequest extends ProvideOptions {
  plan: InstallPlan;
  platform: Platform;
  key: string;
}

export class Libraries {
  readonly #options: LibrariesOptions;
  readonly #store: ArchiveStore;
  readonly #cache: LocalCache;
  readonly #platforms = new Map<Language, { platform: Platform; probedAtMs: number }>();
  /** The containers of this node that wait for each key. One at a time fetches or installs. */
  readonly #queues = new Map<string, { mutex: Slots; length: number }>();

  constructor(options: LibrariesOptions) {
    this.#options = options;
    this.#store = new ArchiveStore(options.pangu);
    this.#cache = new LocalCache(options.directory);
  }

  /** Errors: InstallFailed, those of Pangu, Nuwa and the disk, and the reason of the signal. */
  async provide(plans: readonly InstallPlan[], options: ProvideOptions): Promise<ProvidedLibraries> {
    const entries: CacheEntry[] = [];
    const provided: ProvidedLibraries = {
      env: {},
      release() {
        for (const entry of entries) entry.release();
      },
    };
    const scripts: string[] = [];
    try {
      for (const plan of plans) {
        const entry = await this.#entryOf(plan, options);
        entries.push(entry);
        const result = join(entry.directory, RESULT_DIRECTORY[plan.language]);
        if (plan.language === 'python') {
          provided.env.PYTHONPATH = result;
          scripts.push(join(entry.directory, 'venv', 'bin'), join(result, 'bin'));
        } else {
          provided.nodeModules = join(result, 'node_modules');
          scripts.push(join(provided.nodeModules, '.bin'));
        }
      }
    } catch (error) {
      provided.release();
      throw error;
    }
    provided.env.PATH = [...scripts, options.installer.env.PATH ?? '/usr/bin:/bin'].join(delimiter);
    return provided;
  }

  /** Removes from the node what was last used before `beforeMs`, and keeps the archives that are in use from expiring in Pangu. */
  async sweep(beforeMs: number): Promise<void> {
    await this.#cache.sweep(beforeMs);
    for (const key of this.#cache.usedKeys) await this.#store.find(key);
  }

  async #entryOf(plan: InstallPlan, options: ProvideOptions): Promise<CacheEntry> {
    const platform = await this.#platformOf(plan.language, options.installer);
    const key = await installKey(plan, options.project, [platform.name, options.quotaGroup]);
    const request = { ...options, plan, platform, key };
    return (
      (await this.#findLocal(request, await this.#store.find(key))) ?? this.#withLocalLock(request, () => this.#fetchOrInstall(request))
    );
  }

  async #platformOf(language: Language, installer: Installer): Promise<Platform> {
    const known = this.#platforms.get(language);
    if (known && performance.now() - known.probedAtMs < PLATFORM_CACHE_MS) return known.platform;
    const platform = await probePlatform(language, environmentOf(language, installer), installer.uid);
    this.#platforms.set(language, { platform, probedAtMs: performance.now() });
    return platform;
  }

  async #findLocal({ key, platform }: InstallRequest, version: string | undefined): Promise<CacheEntry | undefined> {
    return version === undefined ? undefined : this.#cache.find(key, localVersion(version, platform));
  }

  async #withLocalLock(request: InstallRequest, work: () => Promise<CacheEntry>): Promise<CacheEntry> {
    const queue = this.#queues.get(request.key) ?? { mutex: new Slots(1), length: 0 };
    this.#queues.set(request.key, queue);
    queue.length++;
    try {
      await withWaitNotice(request, queue.mutex.take(1, request.signal));
      return await work().finally(() => queue.mutex.release(1));
    } finally {
      if (--queue.length === 0) this.#queues.delete(request.key);
    }
  }

  async #fetchOrInstall(request: InstallRequest): Promise<CacheEntry> {
    const { key, signal } = request;
    const first = await this.#store.find(key);
    const found = (await this.#findLocal(request, first)) ?? (await this.#tryFetch(request, first));
    if (found) return found;

    const lock = await withWaitNotice(request, this.#options.nuwa.lock(`${LOCKS_PATH}/${key}`, { signal }));
    let version: string | undefined;
    try {
      version = await this.#store.find(key);
      if (version === undefined || version === first) {
        // A second try tells a damaged archive from a short outage.
        const retried = await this.#tryFetch(request, version);
        if (retried) return retried;
        version = await this.#install(request);
      }
    } finally {
      await lock.release();
    }
    return this.#fetch(request, version);
  }

  /** Undefined if the archive is missing or unreadable. */
  async #tryFetch(request: InstallRequest, version: string | undefined): Promise<CacheEntry | undefined> {
    try {
      return version === undefined ? undefined : await this.#fetch(request, version);
    } catch (error) {
      // An install would not help if this node's disk is the problem.
      if (request.signal.aborted || (error as NodeJS.ErrnoException).syscall !== undefined) throw error;
      this.#options.log.warn({ key: request.key, error: messageOf(error) }, 'libraries.unreadable');
      return undefined;
    }
  }

  async #fetch({ key, plan, platform, signal }: InstallRequest, version: string): Promise<CacheEntry> {
    const entry = await this.#cache.create(key);
    const { directory } = entry;
    try {
      await this.#store.download(key, directory, signal);
      if (plan.language === 'python')
        await createVirtualEnvironment(join(directory, 'venv'), join(directory, RESULT_DIRECTORY.python), platform);
      await this.#cache.seal(entry, localVersion(version, platform));
      return entry;
    } catch (error) {
      await this.#cache.discard(entry);
      throw error;
    }
  }

  /** Installs in a temporary entry and stores the result. @returns the version of the archive */
  async #install({ key, plan, project, installer, signal }: InstallRequest): Promise<string> {
    const stage = await this.#cache.create(key);
    const { directory } = stage;
    try {
      const installation = await stageInstall(plan, {
        project,
        directory,
        env: this.#options.env,
        isSandboxed: installer.uid !== undefined,
      });
      await chmod(directory, 0o711);
      for (const note of plan.notes) installer.print(`feitian: ${note}\n`);
      let tail = Buffer.alloc(0);
      const env = { ...environmentOf(plan.language, installer), ...installation.env };
      const failure = await installer.run({ ...installation, env }, (bytes) => {
        tail = Buffer.concat([tail, bytes]).subarray(-OUTPUT_TAIL_BYTES);
        installer.print(bytes);
      });
      signal.throwIfAborted();
      if (failure !== undefined) throw new LibraryError('InstallFailed', failureMessage(tail.toString(), failure));
      const onSkipped = (path: string): void =>
        installer.print(`feitian: ${path} is left out: it is no file, or links outside the libraries\n`);
      const version = await this.#store.upload(key, { directory, name: RESULT_DIRECTORY[plan.language], onSkipped }, signal);
      this.#options.log.info({ key }, 'libraries.installed');
      return version;
    } finally {
      await this.#cache.discard(stage);
    }
  }
}

/** A virtual environment names its interpreter, so it is made again if that has moved. */
const localVersion = (version: string, { executable }: Platform): string => `${version} ${executable}`;

/** Modules run in the Node.js of this process, so native libraries are built for that one. */
function environmentOf(language: Language, { env }: Installer): Record<string, string> {
  return language === 'node' ? { ...env, PATH: [dirname(process.execPath), env.PATH].filter(Boolean).join(delimiter) } : env;
}

/** Explains a long wait in the user's log. */
function withWaitNotice<T>({ installer }: InstallRequest, waiting: Promise<T>): Promise<T> {
  const timer = setTimeout(
    () => installer.print('feitian: waiting for another attempt, which prepares the libraries\n'),
    WAIT_NOTICE_AFTER_MS,
  );
  return waiting.finally(() => clearTimeout(timer));
}
