/** Which test files belong to which suite. That never depends on the speed of the computer. */
import { readFileSync } from 'node:fs';
import { isAbsolute, join, normalize, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { filesBelow } from '../helpers/source-files.ts';

export const ROOT: string = fileURLToPath(new URL('../..', import.meta.url));

/** Receives the standard output and error of the test processes. Each run starts it anew. */
export const OUTPUT_LOG: string = join(ROOT, 'test-output.log');

/** The npm script of each suite. */
export const COMMANDS = { quick: 'npm test', all: 'npm run test:all', clusters: 'npm run test:clusters' } as const;
export type Suite = keyof typeof COMMANDS;

/** The files that `npm test` leaves out, with their rough duration in seconds. */
export const SLOW_FILES: Readonly<Record<string, number>> = JSON.parse(readFileSync(new URL('slow-files.json', import.meta.url), 'utf8'));

/** Too long for `test:all`. `npm run soak` runs them. */
const isSoakTest = (file: string): boolean => file.startsWith('test/soak/');
export const isClusterTest = (file: string): boolean => file.startsWith('test/cluster/') || isSoakTest(file);
/** It checks how fast three whole hosts recover, and needs all processors for that. */
export const runsAlone = (file: string): boolean => file === 'test/cluster/hosts.test.ts';

/** A filter is a part of a path. It selects slow files too, so that `npm test -- FILE` runs any file; a soak test needs `soak/` in it. */
export function filesOf(suite: Suite, filters: readonly string[]): string[] {
  const all = filesBelow(ROOT, 'test').filter((file) => file.endsWith('.test.ts') && (suite !== 'clusters' || isClusterTest(file)));
  if (filters.length === 0) return all.filter((file) => !isSoakTest(file) && !(suite === 'quick' && file in SLOW_FILES));
  const parts = filters.map((filter) => (isAbsolute(filter) ? relative(ROOT, filter) : normalize(filter)).replace(/:\d+$/, ''));
  return all.filter((file) => parts.some((part) => file.includes(part) && (!isSoakTest(file) || part.includes('soak/'))));
}
