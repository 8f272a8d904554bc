/**
 * The volumes (persistent directories) of one instance, which form a numbered *volume set*. Acquires a set before the process starts. Unless this
 * node has the set's newest directory (`isHere`), the last copy is restored from Pangu. The set is copied to Pangu periodically and when the instance
 * stops, and then released for any node. If the local files may be newer than the copies, it stays bound to this node instead (`leave`). Each
 * directory has a local record (`mark`) of its generation and of whether an instance was using it.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { retryUntilSuccess } from '../../base/retry-until-success.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { copiesDirectory, volumeSetId, volumeSetPath } from '../core/volumes.ts';
import type { Volumes } from '../data-contract.ts';
import { storageFailure } from '../storage-failure.ts';
import { readVolumeCopy } from './last-copy.ts';
import { restoreVolume } from './restore-volume.ts';
import { VolumeCopier } from './volume-copier.ts';
import { VolumeDirectories } from './volume-directories.ts';
import { HeldVolumeSet, readVolumeSet, takeVolumeSet } from './volume-sets.ts';
import { waitFor } from './wait-for.ts';

/** How long to wait after finding that another node took over a volume: Dayu usually stops the instance here within this time. */
const MOVED_WAIT_MS = 15_000;
/** Time limits for the final, incremental copy. The second applies once `hurrySignal` aborts: a stopping node has only a few seconds in total. */
const LAST_COPY_MS = 10 * 60_000;
const LAST_COPY_HURRIED_MS = 1_500;

export interface InstanceVolumesOptions {
  application: string;
  role: string;
  /** Name of the instance, unique on its node. */
  instance: string;
  volumes: Volumes;
  /** Directory on this node for the volumes of the role. */
  root: string;
  node: string;
  nuwa: NuwaClient;
  pangu: PanguClient;
  /** Called while the instance can't start because of its volumes. */
  onWait(why: string): void;
  /** Called when another node has taken over the volumes. The process must end, because its further writes would be lost. */
  onLost(): void;
  log: Logger;
}

export class InstanceVolumes {
  readonly #options: InstanceVolumesOptions;
  readonly #directories: VolumeDirectories;
  #held: HeldVolumeSet | undefined;
  #copiers: VolumeCopier[] = [];

  constructor(options: InstanceVolumesOptions) {
    this.#options = options;
    this.#directories = new VolumeDirectories(options.root);
  }

  /** Acquires and prepares a volume set, unless one is held. @returns its number. Errors: StorageFailed; Nuwa's; the signal's reason. */
  async open(signal: AbortSignal): Promise<number> {
    if (this.#held && !this.#held.lost.aborted) return this.#held.number;
    await this.#stopCopying();
    await this.#discardOutdated(signal);
    const { nuwa, application, role, node, instance, onWait, log } = this.#options;
    const marks = await this.#directories.list();
    const { held, isHere } = await takeVolumeSet({
      ...{ nuwa, application, role, node, instance, signal, onWait, log },
      directories: new Map([...marks].map(([number, { generation }]) => [number, generation])),
    });
    try {
      if (!isHere) await this.#restore(held, signal);
      else await this.#directories.mark(held.number, { generation: held.generation, inUse: true });
      for (const volume of Object.keys(this.#options.volumes)) await this.#directories.ensure(held.number, volume);
    } catch (error) {
      // Local files may be newer than the copies, so the set stays bound to this node. Without local files, any node may take it.
      if (isHere) held.leave();
      else await held.release().catch(() => {});
      signal.throwIfAborted();
      throw storageFailure(error, `prepare volume ${volumeSetId(role, held.number)}`);
    }
    log.info({ volume: held.number, generation: held.generation, isHere }, 'volume.opened');
    this.#hold(held);
    return held.number;
  }

  /** Reacquires the set of a process that was adopted from an earlier agent. It keeps running whether or not Nuwa answers, so this retries. */
  async resume(number: number, signal: AbortSignal): Promise<void> {
    if (this.#held) return;
    const { nuwa, application, role, node, instance, log } = this.#options;
    const path = volumeSetPath(application, role, number);
    const take = async (): Promise<void> => {
      const set = await readVolumeSet(nuwa, path);
      const generation = (await this.#directories.list()).get(number)?.generation ?? 0;
      if (set) this.#hold(new HeldVolumeSet({ nuwa, path, role, node, instance, log }, number, { generation, copies: set.copies }));
      else await this.open(signal);
    };
    await retryUntilSuccess(take, { signal, onFailure: (error) => log.warn({ error, volume: number }, 'volume.not_resumed') });
  }

  /** Set when another node has taken over the volumes, or they were removed. */
  get lostWhy(): string | undefined {
    return this.#held?.lost.aborted ? messageOf(this.#held.lost.reason) : undefined;
  }

  #hold(held: HeldVolumeSet): void {
    this.#held = held;
    held.lost.addEventListener('abort', () => this.#options.onLost());
    this.#startCopying(held);
  }

  /** Returns the paths of the volumes in this set, by environment variable. */
  variables(number: number): Record<string, string> {
    const { volumes } = this.#options;
    return Object.fromEntries(Object.keys(volumes).map((name) => [`VOLUME_${name.toUpperCase()}`, this.#directories.pathOf(number, name)]));
  }

  /** Makes a final copy after the process has ended. Then releases the set for other nodes, unless this node is only stopping temporarily. */
  async close(hurrySignal: AbortSignal): Promise<void> {
    const { log } = this.#options;
    const held = this.#held;
    await this.#stopCopying();
    if (!held || held.lost.aborted) return;
    const isCopied = await this.copy(hurrySignal);
    if (!isCopied || hurrySignal.aborted) return held.leave();
    await this.#directories.mark(held.number, { generation: held.generation, inUse: false });
    await held.release().catch((error) => log.warn({ error, volume: held.number }, 'volume.not_released'));
  }

  /** Copies all volumes now, within the time limits of a final copy. @returns whether that succeeded */
  async copy(hurrySignal: AbortSignal): Promise<boolean> {
    const finished = new AbortController();
    const copying = Promise.all(this.#copiers.map((copier) => copier.copy(finished.signal)));
    copying.catch((error) => this.#options.log.warn({ error, volume: this.#held?.number }, 'volume.not_copied'));
    try {
      return await waitFor(copying, { ms: LAST_COPY_MS, hurry: hurrySignal, hurriedMs: LAST_COPY_HURRIED_MS });
    } catch {
      return false;
    } finally {
      finished.abort(new Error('there was no time for the last copy'));
    }
  }

  /** Deletes or sets aside local directories whose set has since been used on another node, or was removed. */
  async #discardOutdated(signal: AbortSignal): Promise<void> {
    const { nuwa, application, role, node, onWait, log } = this.#options;
    let movedTo: string | undefined;
    for (const [number, mark] of await this.#directories.list()) {
      const set = await readVolumeSet(nuwa, volumeSetPath(application, role, number));
      if (!set || set.node === node) continue;
      log.warn({ volume: number, movedTo: set.node, ...mark }, 'volume.outdated');
      if (set.node === undefined || !mark.inUse) await this.#directories.remove(number);
      else {
        await this.#directories.setAside(number, mark);
        movedTo = set.node;
      }
    }
    if (movedTo === undefined) return;
    onWait(`a new deployment, because its volume is now on ${movedTo}`);
    await delay(MOVED_WAIT_MS, undefined, { signal });
  }

  async #restore(held: HeldVolumeSet, signal: AbortSignal): Promise<void> {
    const { application, role, pangu, onWait, log } = this.#options;
    const mark = { generation: held.generation, inUse: true };
    const beganMs = performance.now();
    await this.#directories.make(held.number, mark, async (directory) => {
      for (const [volume, { name, bytes }] of Object.entries(held.copies)) {
        onWait(`the last copy of volume ${volumeSetId(role, held.number)}`);
        const from = `${copiesDirectory(application, volumeSetId(role, held.number))}/${volume}`;
        const copy = await readVolumeCopy(pangu, from, name);
        if (!copy) throw new Error(`there is no copy in ${from}`);
        await restoreVolume({ pangu, from, manifest: copy.manifest, directory: `${directory}/${volume}`, signal });
        log.info({ volume: held.number, name: volume, bytes, ms: performance.now() - beganMs }, 'volume.restored');
      }
    });
  }

  #startCopying(held: HeldVolumeSet): void {
    const { application, role, pangu, volumes, log } = this.#options;
    const copied = Object.entries(volumes).filter(([, { copies }]) => copies !== false);
    this.#copiers = copied.map(([volume, { copyEveryMs }]) => {
      const directory = this.#directories.pathOf(held.number, volume);
      const to = `${copiesDirectory(application, volumeSetId(role, held.number))}/${volume}`;
      const name = `${held.number}/${volume}`;
      const labels = { application, service: role, volume: name };
      return new VolumeCopier({ pangu, held, volume, directory, to, copyEveryMs, labels, log: log.child({ volume: name }) });
    });
  }

  async #stopCopying(): Promise<void> {
    await Promise.all(this.#copiers.map((copier) => copier.stop()));
  }
}
