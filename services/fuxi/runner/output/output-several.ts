/** The output of a task with several pipes: each of them gets all records. */
import type { AttemptOutput, OutputCounts } from './output.ts';

class SeveralOutputs implements AttemptOutput {
  readonly parts: readonly AttemptOutput[];

  constructor(parts: readonly AttemptOutput[]) {
    this.parts = parts;
  }

  record(key: Uint8Array, keyStart: number, keyEnd: number, value: Uint8Array, valueStart: number, valueEnd: number): void {
    for (const part of this.parts) part.record(key, keyStart, keyEnd, value, valueStart, valueEnd);
  }

  number(key: Uint8Array, keyStart: number, keyEnd: number, value: number): void {
    for (const part of this.parts) part.number(key, keyStart, keyEnd, value);
  }

  get full(): boolean {
    return this.parts.some((part) => part.full);
  }

  async drain(): Promise<void> {
    for (const part of this.parts) await part.drain();
  }

  /** Returns the counts of the first output. If one of the outputs is published as files, it is the first. */
  async close(): Promise<OutputCounts> {
    const counts: OutputCounts[] = [];
    for (const part of this.parts) counts.push(await part.close());
    return counts[0]!;
  }

  async abort(): Promise<void> {
    await Promise.allSettled(this.parts.map((part) => part.abort()));
  }
}

export const combineOutputs = (outputs: readonly AttemptOutput[]): AttemptOutput =>
  outputs.length === 1 ? outputs[0]! : new SeveralOutputs(outputs);
export const outputPartsOf = (output: AttemptOutput): readonly AttemptOutput[] =>
  output instanceof SeveralOutputs ? output.parts : [output];
