import { access, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { succeeds } from '../../base/errors.ts';
import { DirectorySync } from './directory-sync.ts';

/** An empty file that exists while the server is being drained. */
const MARKER = 'draining';

/**
 * Whether this chunk server is being drained (emptied before its node is removed). While it is, no chunks are created here, so the drain ends. A
 * marker file stores this, because the server's registration in Nuwa, which is all that masters know, does not survive a restart.
 */
export class Draining {
  readonly #dataDir: string;
  #on: boolean;

  private constructor(dataDir: string, on: boolean) {
    this.#dataDir = dataDir;
    this.#on = on;
  }

  static async open(dataDir: string): Promise<Draining> {
    const on = await succeeds(access(join(dataDir, MARKER)));
    return new Draining(dataDir, on);
  }

  get on(): boolean {
    return this.#on;
  }

  /** Switching on takes effect at once, before the file is written; switching off, only when the file is deleted. */
  async set(on: boolean): Promise<void> {
    if (on) this.#on = true;
    const path = join(this.#dataDir, MARKER);
    if (on) await (await open(path, 'w')).close();
    else await rm(path, { force: true });
    const directory = new DirectorySync(this.#dataDir);
    await directory.sync().finally(() => directory.close());
    this.#on = on;
  }
}
