import { access, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { succeeds } from '../../base/errors.ts';

const MARKER = 'leaving';

/**
 * Remembers that this node is leaving the cluster. It is a file, so that a restarted Tubo takes no new work. Rejoining needs an empty data directory.
 */
export class LeavingMarker {
  readonly #path: string;
  #on: boolean;

  private constructor(path: string, on: boolean) {
    this.#path = path;
    this.#on = on;
  }

  static async open(dataDir: string): Promise<LeavingMarker> {
    const path = join(dataDir, MARKER);
    const on = await succeeds(access(path));
    return new LeavingMarker(path, on);
  }

  get on(): boolean {
    return this.#on;
  }

  async begin(): Promise<void> {
    await writeFile(this.#path, '', { flush: true });
    this.#on = true;
  }
}
