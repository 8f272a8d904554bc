/**
 * The checkpoints of one instance in Pangu. Each attempt has a directory, named by a *generation* that sorts in the order of the attempts. Its file
 * `state.json` lists a complete state, and is replaced last. So no attempt that is cut off, or still runs on a lost node, can damage a newer state.
 *
 * The ranks of a gang have the same generations, and a name stands for the same step in all of them. Their common state is the names that all have.
 */

import { posix } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { ignoreCodes } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { entriesOf } from '../../pangu/client.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { BatchRequest } from '../batch-contract.ts';
import { FuxiError } from '../contract.ts';
import { topNameOf } from '../core/node/checkpoint-state.ts';

/** A symbolic link has its target instead of a stored name. */
export interface SavedFile {
  name: string;
  stored: string;
  link?: string | undefined;
}

/** The oldest first. */
type SavedFiles = SavedFile[];

export interface Checkpoint {
  generation: string;
  /** Its files and directories at the top. */
  names: string[];
}

export class CheckpointStore {
  readonly #pangu: PanguClient;
  readonly #root: string;
  readonly #instance: number;
  /** The instances that restart together, with this one. */
  readonly #peers: number[];
  readonly #generation: string;
  /** The states whose files are listed now, the oldest first. */
  #states: SavedFiles[] = [];
  readonly #uploaded = new Set<string>();

  constructor(pangu: PanguClient, { saved, gang }: BatchRequest, { instance, attempt }: { instance: number; attempt: number }) {
    this.#pangu = pangu;
    this.#root = saved!.directory;
    this.#instance = instance;
    this.#peers = gang ? [...Array(gang.size).keys()] : [instance];
    this.#generation = `${saved!.runStartMs}-${String(attempt).padStart(9, '0')}`;
  }

  /** The newest state of an earlier attempt that all peers have. */
  async find(): Promise<Checkpoint | undefined> {
    for (const generation of (await this.#earlier()).reverse()) {
      const names = await this.#commonNames(generation);
      if (names.length > 0) return { generation, names };
    }
    return undefined;
  }

  async filesOf({ generation, names }: Checkpoint): Promise<SavedFiles> {
    const files = (await this.#read(this.#instance, generation)).filter(({ name }) => names.includes(topNameOf(name)));
    if (new Set(files.map(({ name }) => topNameOf(name))).size < names.length)
      throw new FuxiError('NodeLost', 'an earlier attempt has replaced its checkpoint while it was read');
    return files;
  }

  read({ generation }: Checkpoint, { stored }: SavedFile): Readable {
    return this.#pangu.createReadStream(this.#path(posix.basename(stored), generation));
  }

  /** @returns the stored name, for `commit` */
  async upload(content: AsyncIterable<Buffer>): Promise<string> {
    const stored = newId();
    this.#uploaded.add(stored);
    await pipeline(content, this.#pangu.createWriteStream(this.#path(stored), { parents: true }));
    return stored;
  }

  /** Makes these files the attempt's state, and removes what no later attempt can need. */
  async commit(files: SavedFiles): Promise<void> {
    const isGang = this.#peers.length > 1;
    const common = isGang ? await this.#commonNames(this.#generation) : [];
    // A rank keeps its earlier states from the last one that all ranks have.
    const shared = this.#states.findLastIndex((earlier) => earlier.every(({ name }) => common.includes(topNameOf(name))));
    const states = isGang ? [...this.#states.slice(Math.max(0, shared)), files] : [files];
    const state = [...new Map(states.flat().map((file) => [file.name, file])).values()];
    await this.#pangu.writeFile(this.#path('state.new'), JSON.stringify(state), { parents: true });
    await this.#pangu.rename(this.#path('state.new'), this.#path('state.json'));
    const unused = [...this.#uploaded]
      .filter((old) => !state.some(({ stored }) => stored === old) && this.#uploaded.delete(old))
      .map((old) => this.#path(old));
    this.#states = states;
    if (!isGang || shared >= 0) unused.push(...(await this.#earlier()).map((generation) => this.#path('', generation)));
    for (const path of unused) await this.#pangu.rm(path, { recursive: true, force: true, skipTrash: true });
  }

  async #earlier(): Promise<string[]> {
    return (await entriesOf(this.#pangu, `${this.#root}/${this.#instance}`))
      .map(({ path }) => posix.basename(path))
      .filter((each) => each < this.#generation);
  }

  async #commonNames(generation: string): Promise<string[]> {
    const states = await Promise.all(
      this.#peers.map(async (peer) => new Set((await this.#read(peer, generation)).map(({ name }) => topNameOf(name)))),
    );
    return [...states[0]!].filter((name) => states.every((state) => state.has(name)));
  }

  async #read(instance: number, generation: string): Promise<SavedFiles> {
    return JSON.parse(
      String((await this.#pangu.readFile(this.#path('state.json', generation, instance)).catch(ignoreCodes('ENOENT'))) ?? '[]'),
    );
  }

  #path(name: string, generation = this.#generation, instance = this.#instance): string {
    return `${this.#root}/${instance}/${generation}/${name}`;
  }
}
