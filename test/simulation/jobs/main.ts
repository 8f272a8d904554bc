/**
 * Plays seeds in a process of its own, because Temporal's sandbox takes over the unhandled rejections of its process.
 *   npx tsx test/simulation/jobs/main.ts FIRST_SEED SEEDS [FAULT]
 * It prints one line of JSON. FEITIAN_TRACE_LINES sets how much of a failed seed's trace that has.
 */

import { workflowBundle } from '../../../infra/temporal/workflow-bundle.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { withFault } from './faults.ts';
import { createSandbox } from './sandbox.ts';
import { type Counts, simulate } from './simulate.ts';

export interface Played {
  counts: Counts;
  elapsedMs: number;
  /** What the first failed seed has found. */
  finding?: string;
}

const [first = '1', seeds = '10', fault] = process.argv.slice(2);
const { code } = await workflowBundle(silentLogger);
const sandbox = createSandbox(fault === undefined ? code : withFault(code, fault));
const played: Played = { counts: {}, elapsedMs: 0 };
const startMs = performance.now();
try {
  for (let seed = Number(first); seed < Number(first) + Number(seeds); seed++) await simulate(seed, sandbox, played.counts);
} catch (error) {
  played.finding = (error as Error).message;
}
console.log(JSON.stringify({ ...played, elapsedMs: Math.round(performance.now() - startMs) }));
