/**
 * Chooses the build (installation) of Postgres that an instance runs. Another build may lack extensions or sort text differently, so the choice is
 * stored in the instance's directory, and kept until an upgrade or until that build is gone.
 */
import { readFile } from 'node:fs/promises';
import { hasCode } from '../../base/errors.ts';
import type { BuildRecord, Inventory } from '../keeper-contract.ts';
import type { PostgresBuild } from '../programs-contract.ts';
import type { KeeperContext } from './engine.ts';
import { writePrivateFile } from './home.ts';

const CHOICES_FILE = 'build.json';
const INVENTORY_FILE = 'inventory.json';
/** How many earlier choices are remembered. A failed upgrade returns to one of them. */
const EARLIER_MAX = 3;

interface Choice {
  /** The counter `build` of the database's record, which an upgrade increments to allow a new choice. */
  build?: number;
  version?: number;
  bin?: string;
}

export class Builds {
  readonly #context: KeeperContext;
  readonly #build: number;
  readonly #newExtensions: () => readonly string[];

  constructor(context: KeeperContext, build: number, newExtensions: () => readonly string[]) {
    this.#context = context;
    this.#build = build;
    this.#newExtensions = newExtensions;
  }

  /** The extensions and collations that the data used in the instance's last run, as saved by the method `record`. */
  inventory(): Promise<Inventory | undefined> {
    return this.#read(INVENTORY_FILE);
  }

  record(inventory: Inventory): Promise<void> {
    return writePrivateFile(this.#context.home, INVENTORY_FILE, JSON.stringify(inventory));
  }

  /**
   * Returns the build to run, and stores the choice. With `tools`, it must include the tools for standbys and upgrades. An instance without data
   * prefers `source`, the build of the server that its data will come from. Errors: ProgramMissing.
   */
  async choose(version: number, tools: boolean, source?: BuildRecord): Promise<PostgresBuild> {
    const { home, programs } = this.#context;
    const build = this.#build;
    const { earlier = [], ...last } = (await this.#read<Choice & { earlier?: Choice[] }>(CHOICES_FILE)) ?? {};
    const choices = [last, ...earlier].filter((each) => each.build !== undefined && each.build <= build);
    const pinned = choices.find((each) => each.build === build && (each.version ?? version) === version);
    const preferred = source?.bin ?? pinned?.bin;
    const { extensions: used = [] } = source?.inventory ?? (await this.inventory()) ?? {};
    const extensions = [...used, ...this.#newExtensions()];
    // Fall back to a build without the extensions: a missing one must not keep the database down, and is reported once Postgres runs.
    const found = await programs.postgres({ version, tools, extensions }, preferred).catch((error) => {
      if (!hasCode(error, 'ProgramMissing') || extensions.length === 0) throw error;
      return programs.postgres({ version, tools }, preferred);
    });
    const others = choices.filter((each) => each !== pinned || each.bin !== found.bin).slice(0, EARLIER_MAX);
    if (pinned !== last || pinned.bin !== found.bin)
      await writePrivateFile(home, CHOICES_FILE, JSON.stringify({ build, version, bin: found.bin, earlier: others }));
    return found;
  }

  async #read<T>(name: string): Promise<T | undefined> {
    const text = await readFile(this.#context.home.at(name), 'utf8').catch(() => undefined);
    return text === undefined ? undefined : JSON.parse(text);
  }
}
