import { access, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** An empty file that exists once this node was told to leave the cluster. */
const MARKER = 'leaving';

/**
 * Whether this node is leaving the cluster for good. This is stored in a file, because Tubo may restart meanwhile and must not register
 * for new work again. A removed node can rejoin only with an empty data directory.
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
    const on = await access(path).then(
      () => true,
      () => false,
    );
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
