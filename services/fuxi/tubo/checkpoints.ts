/**
 * Restores and watches the directory FEITIAN_CHECKPOINT of one attempt. Tubo does this, because it outlives a program that is killed.
 *
 * Only a file that was renamed is known to be complete. The system reports each write to a file of the directory, and so tells the others apart.
 */

import { closeSync, type FSWatcher, fstatSync, openSync, read, readdirSync, type Stats, watch } from 'node:fs';
import { open, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';
import { messageOf, tryOr } from '../../base/errors.ts';
import { removeUntrusted, UNTRUSTED_READ } from '../../base/untrusted-files.ts';
import { FuxiError } from '../contract.ts';
import { filesProblem } from '../core/plan/file-names.ts';
import type { Checkpoint, CheckpointStore, SavedFiles } from './checkpoint-store.ts';

/** All files of a state are open while it is saved. */
const CHECKPOINT_FILES_MAX = 1_000;
const BLOCK_BYTES = 1 << 20;

interface OpenFile {
  name: string;
  descriptor: number;
  stats: Stats;
}

const identityOf = ({ ino, mtimeMs, size }: Stats): string => `${ino} ${mtimeMs} ${size}`;

export interface CheckpointOptions {
  store: CheckpointStore;
  directory: string;
  uid: number | undefined;
  isGang: boolean;
  /** No checkpoint is committed before this resolves. */
  notBefore?: Promise<unknown> | undefined;
  say(line: string): Promise<void>;
  /** Ends the attempt, because its checkpoints can never be saved. */
  refuse(error: FuxiError): void;
}

export class Checkpoints {
  readonly #options: CheckpointOptions;
  /** The names that were written in place. */
  readonly #written = new Set<string>();
  /** The last upload of each name. A restored file has only its identity. */
  readonly #known = new Map<string, { identity: string; stored?: string }>();
  #committed = '';
  #watcher: FSWatcher | undefined;
  #isChanged = false;
  #saving: Promise<void> | undefined;

  constructor(options: CheckpointOptions) {
    this.#options = options;
  }

  async restore(checkpoint: Checkpoint): Promise<void> {
    const { store, directory, uid, say } = this.#options;
    let seconds = Date.now() / 1_000 - checkpoint.names.length;
    await store.restore(checkpoint, async (name, content) => {
      await using file = await open(join(directory, basename(name)), 'wx');
      await writeFile(file, content);
      if (uid !== undefined) await file.chown(uid, uid);
      // A program may look for its newest file.
      await file.utimes(seconds, seconds++);
      this.#known.set(name, { identity: identityOf(await file.stat()) });
    });
    await say(`FEITIAN_CHECKPOINT has ${checkpoint.names.join(', ')} of an earlier attempt`);
  }

  watch(): void {
    const { directory, say } = this.#options;
    const onError = (error: unknown): void =>
      void say(`this node can't watch FEITIAN_CHECKPOINT, so it saves no checkpoints: ${messageOf(error)}`);
    try {
      this.#watcher = watch(directory, (event, name) => {
        if (event === 'change') return void this.#written.add(name!);
        this.#written.delete(name!);
        this.#isChanged = true;
        this.#saving ??= this.#saveChanges();
      }).on('error', onError);
    } catch (error) {
      onError(error);
    }
  }

  /** Saves the last state, and empties the directory. */
  async end(): Promise<void> {
    const { directory, say } = this.#options;
    await nextTurn();
    this.#watcher?.close();
    await this.#saving;
    const names = tryOr(() => readdirSync(directory), []);
    const unsaved = names.filter((name) => this.#written.has(name) || !this.#known.has(name));
    if (this.#watcher && unsaved.length > 0)
      await say(
        `${unsaved.slice(0, 10).join(', ')} in FEITIAN_CHECKPOINT was not saved; only a file that is complete, not empty, and then renamed is`,
      );
    for (const name of names) await removeUntrusted(join(directory, name));
  }

  async #saveChanges(): Promise<void> {
    while (this.#isChanged) {
      const files: OpenFile[] = [];
      try {
        await nextTurn();
        this.#isChanged = false;
        if (await this.#openState(files)) await this.#save(files);
        else this.#isChanged = true;
      } catch (error) {
        if (error instanceof FuxiError) this.#options.refuse(error);
        else await this.#options.say(`a checkpoint could not be saved: ${messageOf(error)}`);
      } finally {
        for (const { descriptor } of files) closeSync(descriptor);
      }
    }
    this.#saving = undefined;
  }

  /** Opens the files. @returns false if they may not be those of one moment */
  async #openState(files: OpenFile[]): Promise<boolean> {
    const { directory, uid } = this.#options;
    const entries = readdirSync(directory, { withFileTypes: true }).filter((entry) => entry.isFile());
    if (entries.length > CHECKPOINT_FILES_MAX)
      throw new FuxiError('InvalidJob', `FEITIAN_CHECKPOINT has more than ${CHECKPOINT_FILES_MAX} files; delete old ones`);
    for (const { name } of entries) {
      const descriptor = tryOr(() => openSync(join(directory, name), UNTRUSTED_READ), undefined);
      if (descriptor === undefined) continue;
      const stats = fstatSync(descriptor);
      if (stats.isFile() && stats.size > 0 && stats.uid === (uid ?? stats.uid)) files.push({ name, descriptor, stats });
      else closeSync(descriptor);
    }
    // By the next turn, the events up to now have arrived.
    await nextTurn();
    return !this.#isChanged;
  }

  async #save(opened: readonly OpenFile[]): Promise<void> {
    const { store, isGang } = this.#options;
    const isKnown = ({ name, stats }: OpenFile): boolean => this.#known.get(name)?.identity === identityOf(stats);
    const isComplete = (file: OpenFile): boolean => isKnown(file) || !this.#written.has(file.name);
    // A state that lacks a file which was changed in place is no state that the program has had.
    if (opened.some((file) => this.#known.has(file.name) && !isComplete(file))) return;
    const files = opened.filter(isComplete).sort((a, b) => a.stats.mtimeMs - b.stats.mtimeMs);
    if (files.every(isKnown) && (files.length === 0 || this.#committed === '')) return;
    const problem = filesProblem(
      files.map(({ name, stats }) => ({ name, size: stats.size })),
      true,
    );
    if (problem) throw new FuxiError('InvalidJob', `FEITIAN_CHECKPOINT ${problem}`);
    const state: SavedFiles = [];
    for (const file of files) {
      const { name, descriptor, stats } = file;
      if (isGang && this.#known.has(name) && !isKnown(file))
        throw new FuxiError(
          'InvalidJob',
          `the checkpoint ${name} was replaced, so the ranks could restart at different steps; in a gang, give each step its own name, such as step-100.pt`,
        );
      const stored = (isKnown(file) && this.#known.get(name)!.stored) || (await store.upload(contentOf(descriptor)));
      if (identityOf(fstatSync(descriptor)) !== identityOf(stats)) return;
      state.push({ name, stored });
    }
    if (JSON.stringify(state) === this.#committed) return;
    await this.#options.notBefore;
    await store.commit(state);
    this.#committed = JSON.stringify(state);
    for (const known of this.#known.values()) delete known.stored;
    for (const [i, { name, stored }] of state.entries()) this.#known.set(name, { identity: identityOf(files[i]!.stats), stored });
  }
}

/** A stream would close the descriptor when it fails. */
async function* contentOf(descriptor: number): AsyncGenerator<Buffer> {
  for (;;) {
    const { buffer, bytesRead } = await promisify(read)(descriptor, Buffer.allocUnsafe(BLOCK_BYTES), 0, BLOCK_BYTES, null);
    if (bytesRead === 0) return;
    yield buffer.subarray(0, bytesRead);
  }
}
