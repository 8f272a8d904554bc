/** The record of test files that have run, with one line of JSON for each. `--continue` reads it. */
import { appendFileSync, readFileSync, rmSync } from 'node:fs';
import { tryOr } from '../../services/base/errors.ts';
import { RESULTS_FILE } from './paths.ts';
import type { FileResult } from './summary.ts';

export interface RecordedResult extends FileResult {
  endedAt: string;
  seed: string;
  /** Only some of its tests have run, or only some rounds. */
  isPartial: boolean;
}

export const clearResults = (): void => rmSync(RESULTS_FILE, { force: true });

const readResults = (): string => tryOr(() => readFileSync(RESULTS_FILE, 'utf8'), '');

/** A line that a crash has cut off spoils no other. */
export function recordResult(result: RecordedResult): void {
  const isCutOff = /[^\n]/.test(readResults().slice(-1));
  appendFileSync(RESULTS_FILE, `${isCutOff ? '\n' : ''}${JSON.stringify(result)}\n`);
}

/** The latest result of each of these files that has passed whole, and has not failed since. */
export function passedOf(files: readonly string[]): RecordedResult[] {
  const passed = new Map<string, RecordedResult>();
  for (const line of readResults().split('\n')) {
    const result: RecordedResult | undefined = tryOr(() => JSON.parse(line), undefined);
    if (result?.failed) passed.delete(result.file);
    else if (result && !result.isPartial) passed.set(result.file, result);
  }
  return files.flatMap((file) => passed.get(file) ?? []);
}
