/**
 * Acquires a volume set (the persistent directories of one instance) through its record in Nuwa; core/volumes.ts chooses the set. Records change only
 * by compare-and-set, so two instances never hold the same set. A set's generation increases whenever the set starts on another disk. A node counts
 * as up while its Tubo is registered, which is also how Dayu's master decides to replace lost instances.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, ignoreCodes, messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { TUBO_SERVICE } from '../../fuxi/contract.ts';
import { keepFollowing } from '../../nuwa/client.ts';
import { type NuwaClient, type NuwaNode, type Operation, SERVICES_PATH } from '../../nuwa/contract.ts';
import {
  chooseVolumeSet,
  takenSet,
  type VolumeSet,
  type VolumeState,
  volumeSetId,
  volumeSetPath,
  volumeSetSchema,
  volumeSetsPath,
} from '../core/volumes.ts';

const POLL_MS = 200;
const TUBOS_PATH = `${SERVICES_PATH}/${TUBO_SERVICE}`;

export interface TakeOptions {
  nuwa: NuwaClient;
  application: string;
  role: string;
  node: string;
  instance: string;
  /** The generations of the volume directories on this node, by set number. */
  directories: VolumeState['directories'];
  signal: AbortSignal;
  /** Called with what the instance waits for, if no set can be taken yet. */
  onWait(why: string): void;
  log: Logger;
}

/** Waits for a set and acquires it. `isHere`: the set's newest directory is on this node. Errors: those of Nuwa, the signal's reason. */
export async function takeVolumeSet(options: TakeOptions): Promise<{ held: HeldVolumeSet; isHere: boolean }> {
  const { nuwa, application, role, node, signal, onWait } = options;
  const readState = createStateReader(options);
  for (;;) {
    signal.throwIfAborted();
    const { state, versions } = await readState();
    const choice = chooseVolumeSet(state);
    if (choice.kind === 'wait') {
      onWait(choice.why);
      await delay(POLL_MS, undefined, { signal });
      continue;
    }
    const { number } = choice;
    const path = volumeSetPath(application, role, number);
    const oldSet = state.sets.find((each) => each.number === number)?.set;
    const { set, isHere } = takenSet(state, number, oldSet);
    const value = encode(set);
    const version = versions.get(number);
    const operations: Operation[] = [
      { kind: 'check', path: `${TUBOS_PATH}/${node}` },
      version === undefined ? { kind: 'create', path, value, parents: true } : { kind: 'set', path, value, version },
    ];
    if (oldSet?.inUse && oldSet.node !== node) operations.push({ kind: 'check', path: `${TUBOS_PATH}/${oldSet.node}`, absent: true });
    try {
      await nuwa.transact(operations);
    } catch (error) {
      // Another instance was faster, or a node has joined or left.
      if (hasCode(error, 'Conflict', 'BadVersion', 'NodeExists', 'NoNode')) continue;
      throw error;
    }
    return { held: new HeldVolumeSet({ ...options, path }, number, set), isHere };
  }
}

/** Creates a function that reads the facts for `chooseVolumeSet`. `versions`: Nuwa version of each record, by set number. */
function createStateReader(options: TakeOptions): () => Promise<{ state: VolumeState; versions: Map<number, number> }> {
  const { nuwa, application, role, node, instance, directories } = options;
  const firstSeenMs = new Map<string, number>();
  /** Host clocks may differ, so take the larger of the age by timestamp and the time since this process first saw the revision. */
  const ageMs = (path: string, revision: number, sinceMs: number): number => {
    const key = `${path} ${revision}`;
    const first = firstSeenMs.get(key) ?? performance.now();
    firstSeenMs.set(key, first);
    return Math.max(Date.now() - sinceMs, performance.now() - first);
  };
  return async () => {
    const [tubos, records] = await Promise.all([childrenOf(nuwa, TUBOS_PATH), childrenOf(nuwa, `${volumeSetsPath(application)}/${role}`)]);
    const sets = records.map(({ path, value, modifyRevision, modifiedAtMs }) => ({
      number: numberIn(path),
      set: parseVolumeSet(value),
      unchangedMs: ageMs(path, modifyRevision, modifiedAtMs),
    }));
    const nodes = new Map(
      tubos.map(({ path, createRevision, createdAtMs }) => [
        path.slice(TUBOS_PATH.length + 1),
        { registration: createRevision, upMs: ageMs(path, createRevision, createdAtMs) },
      ]),
    );
    const versions = new Map(records.map(({ path, version }) => [numberIn(path), version]));
    return { state: { role, node, instance, sets, directories, nodes }, versions };
  };
}

const numberIn = (path: string): number => Number(path.slice(path.lastIndexOf('/') + 1));

/** `path`: Nuwa path of the set's record. */
type HoldOptions = Pick<TakeOptions, 'nuwa' | 'role' | 'node' | 'instance' | 'log'> & { path: string };

/** A volume set that this instance holds, until `lost` aborts. */
export class HeldVolumeSet {
  readonly number: number;
  readonly generation: number;
  /** The set's most recent copies in Pangu, as of when the set was acquired. */
  readonly copies: VolumeSet['copies'];
  readonly #options: HoldOptions;
  readonly #lost = new AbortController();
  readonly #stopWatching = new AbortController();

  constructor(options: HoldOptions, number: number, { generation, copies }: Pick<VolumeSet, 'generation' | 'copies'>) {
    this.number = number;
    this.generation = generation;
    this.copies = copies;
    this.#options = options;
    const { nuwa, path, log } = options;
    void keepFollowing(nuwa, path, {
      withSelf: true,
      signal: this.#stopWatching.signal,
      onUpdate: (update) => {
        const value = update.kind === 'snapshot' ? update.nodes[0]?.value : update.event.value;
        if (value) this.#checkGeneration(parseVolumeSet(value));
      },
      onError: (error) => log.warn({ error: messageOf(error), path }, 'volume.not_followed'),
    });
  }

  /** Aborts when another node has taken the set, or when it was removed. The reason says which. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** Changes the record if this instance still holds the set; otherwise `lost` aborts. */
  async update(change: (set: VolumeSet) => VolumeSet): Promise<void> {
    const { nuwa, path, node, instance } = this.#options;
    const { generation } = this;
    for (;;) {
      const { value, version } = await nuwa.get(path);
      const set = parseVolumeSet(value);
      this.#checkGeneration(set);
      this.#lost.signal.throwIfAborted();
      try {
        await nuwa.set(path, encode({ ...change(set), node, instance, generation }), { version });
        return;
      } catch (error) {
        if (!hasCode(error, 'BadVersion')) throw error;
      }
    }
  }

  /** Lets other instances take the set. */
  async release(): Promise<void> {
    this.leave();
    await this.update((set) => ({ ...set, inUse: false }));
  }

  /** Stops watching the record but keeps the set for this instance, which will start again with its node. */
  leave(): void {
    this.#stopWatching.abort();
  }

  /** Ignores older generations, because a Nuwa follower may be stale. Taking over or removing a set always starts a new generation. */
  #checkGeneration({ node, generation }: VolumeSet): void {
    if (generation <= this.generation) return;
    const what = node === undefined ? 'was removed' : `was taken over by ${node}`;
    this.#lost.abort(new Error(`its volume ${volumeSetId(this.#options.role, this.number)} ${what}`));
    this.#stopWatching.abort();
  }
}

export async function readVolumeSet(nuwa: NuwaClient, path: string): Promise<VolumeSet | undefined> {
  return nuwa.get(path).then(({ value }) => parseVolumeSet(value), ignoreCodes('NoNode'));
}

export async function childrenOf(nuwa: Pick<NuwaClient, 'list'>, path: string): Promise<NuwaNode[]> {
  return (await nuwa.list(path).catch(ignoreCodes('NoNode')))?.children ?? [];
}

const encode = (set: VolumeSet): Buffer => Buffer.from(JSON.stringify(set));
export const parseVolumeSet = (value: Uint8Array): VolumeSet => volumeSetSchema.parse(JSON.parse(Buffer.from(value).toString('utf8')));
