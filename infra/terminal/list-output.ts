import { writeOut } from './stdio.ts';

/** Writes a JSON list entry by entry, so that a long list is never held in memory. */
export class JsonList {
  #count = 0;

  /** @returns false when stdout was closed, as by `| head` */
  add(value: unknown): Promise<boolean> {
    const text = JSON.stringify(value, null, 2).replaceAll('\n', '\n  ');
    return writeOut(`${this.#count++ === 0 ? '[\n' : ',\n'}  ${text}`);
  }

  end(): Promise<boolean> {
    return writeOut(this.#count === 0 ? '[]\n' : '\n]\n');
  }
}
