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
/** In the order in which they were saved. */
export type SavedFiles = { name: string; stored: string }[];

export interface Checkpoint {
  generation: string;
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

  /** Calls `write` for each file, the oldest first. */
  async restore({ generation, names }: Checkpoint, write: (name: string, content: Readable) => Promise<void>): Promise<void> {
    const files = (await this.#read(this.#instance, generation)).filter(({ name }) => names.includes(name));
    if (files.length < names.length) throw new FuxiError('NodeLost', 'an earlier attempt has replaced its checkpoint while it was read');
    for (const { name, stored } of files) await write(name, this.#pangu.createReadStream(this.#path(stored, generation)));
  }

  /** @returns the stored name, for `commit` */
  async upload(content: AsyncIterable<Buffer>): Promise<string> {
    const stored = newId();
    await pipeline(content, this.#pangu.createWriteStream(this.#path(stored), { parents: true }));
    return stored;
  }

  /** Makes these files the attempt's state, and removes what no later attempt can need. */
  async commit(files: SavedFiles): Promise<void> {
    const isGang = this.#peers.length > 1;
    const common = isGang ? await this.#commonNames(this.#generation) : [];
    // A rank keeps its earlier states from the last one that all ranks have.
    const shared = this.#states.findLastIndex((earlier) => earlier.every(({ name }) => common.includes(name)));
    const states = isGang ? [...this.#states.slice(Math.max(0, shared)), files] : [files];
    const state = [...new Map(states.flat().map((file) => [file.name, file])).values()];
    await this.#pangu.writeFile(this.#path('state.new'), JSON.stringify(state), { parents: true });
    await this.#pangu.rename(this.#path('state.new'), this.#path('state.json'));
    const unused = this.#states
      .flat()
      .filter((old) => !state.some(({ stored }) => stored === old.stored))
      .map(({ stored }) => this.#path(stored));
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
      this.#peers.map(async (peer) => new Set((await this.#read(peer, generation)).map(({ name }) => name))),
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
