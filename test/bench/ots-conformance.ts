import { withFrontend } from '../services/ots/frontend-under-test.ts';
import { answersOf, differences, STORED_CALLS, store } from '../services/ots/peer/answers.ts';
import { startDynoxide } from '../services/ots/peer/dynoxide.ts';
import { randomCalls } from '../services/ots/peer/random-calls.ts';
import { type Json, plainClient } from '../services/ots/plain-client.ts';
import type { BenchOptions, Row } from './main.ts';

/** Sends the same calls to an OTS frontend and to dynoxide, and compares the answers. `scale`: so many more seeds. `--only record` stores dynoxide's answers for `npm test`. */
export async function run({ say, quick, only, scale = quick ? 3 : 30 }: BenchOptions): Promise<Row[]> {
  const dynoxide = await startDynoxide();
  const front = await withFrontend();
  const [ours, theirs] = [plainClient(front.endpoint), plainClient(dynoxide.endpoint)];
  const more = Array.from({ length: only === 'record' ? 0 : scale }, (_, i) => [`seed ${100 + i}`, randomCalls(100 + i, 1_000)] as const);
  const recorded: Record<string, Json[]> = {};
  const figures = { calls: 0, 'different on purpose': 0, 'different otherwise': 0 };
  try {
    for (const [name, calls] of [...Object.entries(STORED_CALLS), ...more]) {
      recorded[name] = await answersOf(theirs, calls);
      figures.calls += calls.length;
      for (const { known, ...each } of differences(calls, await answersOf(ours, calls), recorded[name])) {
        figures[known ? 'different on purpose' : 'different otherwise']++;
        if (!known) say(`${name}: ${each.call}\n  Feitian:  ${each.ours.slice(0, 1_000)}\n  dynoxide: ${each.theirs.slice(0, 1_000)}`);
      }
    }
    if (only === 'record') store(recorded);
    return [{ what: 'answers beside those of dynoxide', figures }];
  } finally {
    await Promise.all([ours.close(), theirs.close()]);
    await Promise.all([front.close(), dynoxide.stop()]);
  }
}
