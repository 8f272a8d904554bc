import { runDurability } from '../services/pangu/durability/run.ts';

const ROUNDS = 6;

/** The model test of durability, with one seed after the other until the time is over or one fails. */
export async function run({ minutes, seed, say }: { minutes: number; seed?: number; say: (line: string) => void }): Promise<void> {
  const endMs = performance.now() + minutes * 60_000;
  let next = seed ?? 1 + Math.floor(Math.random() * 2 ** 30);
  do {
    say(`seed ${next}`);
    const { acknowledged, failedWrites, reads, failedReads } = await runDurability({
      seed: next++,
      rounds: ROUNDS,
      say: (line) => say(`  ${line}`),
    });
    say(`  ${acknowledged} writes were acknowledged and ${failedWrites} failed; ${reads} reads were right and ${failedReads} failed`);
  } while (performance.now() < endMs);
}
