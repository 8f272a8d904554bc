import { expect, test } from 'vitest';
import { seeds } from '../../../../helpers/seeds.ts';
import { RandomGroup } from './random-group.ts';

/** Figure 3.2 of the dissertation, over schedules of all kinds of faults. */
const SEEDS = seeds(200, 50);

function runAll(servers: (seed: number) => number, changes: boolean): RandomGroup['seen'] {
  const total: Record<string, number> = {};
  for (let seed = 1; seed <= SEEDS; seed++) {
    const group = new RandomGroup({ seed, servers: servers(seed), changes });
    try {
      for (let i = 0; i < 10; i++) {
        group.run(200);
        group.checkLogs();
      }
      group.settle();
      group.checkLogs();
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
    }
    for (const [what, count] of Object.entries(group.seen)) total[what] = (total[what] ?? 0) + count;
  }
  return total as unknown as RandomGroup['seen'];
}

test('figure 3.2: election safety, log matching, leader completeness, state machine safety; section 6.4: no stale read', () => {
  const seen = runAll((seed) => [1, 2, 3, 3, 5][seed % 5]!, false);
  console.log(`fixed groups: ${JSON.stringify(seen)}`);
  for (const what of ['applied', 'reads', 'terms', 'snapshots', 'crashes', 'transfers'] as const)
    expect(seen[what], what).toBeGreaterThan(SEEDS > 40 ? SEEDS / 4 : -1);
});

test('the same while members come and go (chapter 4)', () => {
  const seen = runAll((seed) => [1, 3, 3, 4][seed % 4]!, true);
  console.log(`changing groups: ${JSON.stringify(seen)}`);
  expect(seen.changes).toBeGreaterThan(SEEDS > 40 ? SEEDS / 4 : -1);
});
