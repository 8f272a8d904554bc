import { afterAll, beforeAll, expect, it } from 'vitest';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../../helpers/seeds.ts';
import { KillRun } from './kill-run.ts';
import { CELLS, tellCell } from './matrix.ts';

const seed = RUN_SEED;
const random = seededRandom(seed);
/** All of them: npm run soak -- pangu-kills. */
const some = CELLS.toSorted(() => random.next() - 0.5).slice(0, 2);

let kills: KillRun;
beforeAll(async () => {
  kills = await KillRun.start();
});
afterAll(() => kills?.stop());

it.each(some.map((cell) => [tellCell(cell), cell] as const))(
  `nothing acknowledged is lost and no invariant broken when %s (seed ${seed})`,
  async (_, cell) => {
    await expect(kills.play(cell)).resolves.toBeUndefined();
  },
);
