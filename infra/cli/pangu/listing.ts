import type { FileStat } from '../../../services/pangu/contract.ts';
import { GrowingTable } from '../../terminal/growing-table.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { right } from '../../terminal/table.ts';
import { formatBytes, formatTime } from '../../terminal/units.ts';

const NAMES_PER_WRITE = 1_000;

const COLUMNS = ['type', 'owner', right('replicas'), right('size'), 'modified', 'name'] as const;

/** The output of `feitian fs ls`, written as entries arrive: names only, or a table. */
export class Listing {
  readonly #table: GrowingTable | undefined;
  readonly #nameOf: (entry: FileStat) => string;
  readonly #write: (text: string) => Promise<boolean>;
  #names: string[] = [];

  constructor(long: boolean, nameOf: (entry: FileStat) => string, write: (text: string) => Promise<boolean>) {
    this.#table = long ? new GrowingTable(COLUMNS, write) : undefined;
    this.#nameOf = nameOf;
    this.#write = write;
  }

  /** @returns false when stdout was closed, as by `| head` */
  async add(entry: FileStat): Promise<boolean> {
    const name = `${sanitizeLine(this.#nameOf(entry))}${entry.type === 'directory' ? '/' : ''}`;
    if (this.#table) return this.#table.add(longRow(entry, name));
    this.#names.push(name);
    return this.#names.length < NAMES_PER_WRITE || this.#flush();
  }

  async end(): Promise<boolean> {
    if (this.#table) return this.#table.end();
    return this.#names.length === 0 || this.#flush();
  }

  #flush(): Promise<boolean> {
    const names = this.#names;
    this.#names = [];
    return this.#write(`${names.join('\n')}\n`);
  }
}

function longRow(entry: FileStat, name: string): string[] {
  const modified = formatTime(entry.modifiedAtMs);
  const owner = sanitizeLine(entry.owner);
  if (entry.type === 'directory') return ['directory', owner, '', '', modified, name];
  const type = entry.state === 'open' ? 'open file' : 'file';
  return [type, owner, String(entry.replicas), formatBytes(entry.size), modified, name];
}
