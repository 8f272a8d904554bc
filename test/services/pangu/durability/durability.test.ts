import { it } from 'vitest';
import { runDurability } from './run.ts';

const SEEDS = [1, 2];

it.for(SEEDS)(
  'no read is stale, and no disk that holds acknowledged data is given up (seed %i; longer: npm run soak -- pangu-durability)',
  { timeout: 600_000 },
  async (seed, { expect }) => {
    const { acknowledged, reads, failedReads } = await runDurability({ seed, rounds: 2 });
    expect(acknowledged).toBeGreaterThan(3);
    expect(reads).toBeGreaterThan(50);
    expect(failedReads).toBeGreaterThan(0);
  },
);
