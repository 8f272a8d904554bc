/** Runs before each test file. */
import fc from 'fast-check';
import { expect } from 'vitest';
import { RUN_SEED } from '../helpers/seeds.ts';

fc.configureGlobal({ seed: RUN_SEED });

/** Vitest compares bytes one by one, each as a property: a second of processor time for each 100 KB. */
const equalBytes = (a: unknown, b: unknown): boolean | undefined =>
  a instanceof Uint8Array && b instanceof Uint8Array && a.constructor === b.constructor ? Buffer.compare(a, b) === 0 : undefined;

// A worker runs many files, and keeps its equality testers.
const worker = globalThis as { [key: symbol]: true | undefined };
const HAS_TESTER = Symbol.for('feitian.compare-bytes');
if (!worker[HAS_TESTER]) expect.addEqualityTesters([equalBytes]);
worker[HAS_TESTER] = true;
