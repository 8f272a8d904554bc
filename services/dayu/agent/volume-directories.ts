/**
 * The directories of a role's volume sets on this node, by number. A set has the volumes (persistent directories) of one instance. A marker file in
 * each records the set's generation, which increases whenever the set starts on another disk.
 */
import { mkdir, readdir, readFile, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { replaceFile, syncDirectory } from '../../base/replace-file.ts';
import { removeUntrusted } from '../../base/untrusted-files.ts';
import { syncTree } from '../package/sync.ts';

const markerSchema = z.object({
  generation: z.int(),
  /** An instance was using the set when this was written, so it may have files that were never copied to Pangu. */
  inUse: z.boolean(),
});
export type Marker = z.output<typeof markerSchema>;

/** Cannot collide with a volume, whose name has no dot. */
const MARKER_FILE = '.mark.json';

export class VolumeDirectories {
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  async list(): Promise<Map<number, Marker>> {
    const names = (await readdir(this.#root).catch(() => [])).filter((name) => /^\d+$/.test(name));
    const found = await Promise.all(names.map(async (name) => [Number(name), await readMarker(this.#dirOf(Number(name)))] as const));
    return new Map(found.filter((each): each is [number, Marker] => each[1] !== undefined));
  }

  async mark(number: number, mark: Marker): Promise<void> {
    await replaceFile(join(this.#dirOf(number), MARKER_FILE), JSON.stringify(mark));
  }

  async ensure(number: number, volume: string): Promise<string> {
    const path = this.pathOf(number, volume);
    await mkdir(path, { recursive: true });
    return path;
  }

  pathOf(number: number, volume: string): string {
    return join(this.#dirOf(number), volume);
  }

  /** Creates a set's directory atomically, even across a power failure. `fill` writes the volumes into a staging directory. */
  async make(number: number, mark: Marker, fill: (directory: string) => Promise<void>): Promise<void> {
    const aside = `${this.#dirOf(number)}.new`;
    await removeUntrusted(aside);
    await mkdir(aside, { recursive: true });
    await fill(aside);
    await replaceFile(join(aside, MARKER_FILE), JSON.stringify(mark));
    await syncTree(aside);
    await removeUntrusted(this.#dirOf(number));
    await rename(aside, this.#dirOf(number));
    await syncDirectory(this.#root);
  }

  /** Renames an outdated directory to `<number>.old` for manual recovery, replacing the previous one. */
  async setAside(number: number, { generation }: Marker): Promise<void> {
    const aside = `${this.#dirOf(number)}.old`;
    await removeUntrusted(aside);
    // Check the generation, because another instance of the role may have just created a new directory.
    if ((await readMarker(this.#dirOf(number)))?.generation === generation) await rename(this.#dirOf(number), aside);
  }

  /** Removes older generations of a set, including `.old`. Keeps a newer one, which an instance may just have made. @returns whether any existed */
  async removeBefore(number: number, generation: number): Promise<boolean> {
    let removedAny = false;
    for (const path of [this.#dirOf(number), `${this.#dirOf(number)}.old`]) {
      const mark = await readMarker(path);
      if (!mark || mark.generation >= generation) continue;
      // Rename before deleting, because an instance may create a new directory at this path meanwhile.
      await rename(path, `${path}.removed`);
      await removeUntrusted(`${path}.removed`);
      removedAny = true;
    }
    return removedAny;
  }

  async remove(number: number): Promise<void> {
    await removeUntrusted(this.#dirOf(number));
  }

  #dirOf(number: number): string {
    return join(this.#root, String(number));
  }
}

async function readMarker(directory: string): Promise<Marker | undefined> {
  const text = await readFile(join(directory, MARKER_FILE), 'utf8').catch(() => '{}');
  return markerSchema.safeParse(JSON.parse(text)).data;
}
