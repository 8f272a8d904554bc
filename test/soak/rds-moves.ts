import { openCluster } from '../helpers/cluster.ts';
import { seededRandom } from '../helpers/seeded-random.ts';
import { MovingDatabase } from '../services/rds/moves/moving-database.ts';

const MOVES_OF_ONE = 20;

/** Takes a database through moves in a random order, each seed in a new cluster, until the time is over or one fails. */
export async function run({ minutes, seed, say }: { minutes: number; seed?: number; say: (line: string) => void }): Promise<void> {
  const endMs = performance.now() + minutes * 60_000;
  let next = seed ?? 1 + Math.floor(Math.random() * 2 ** 30);
  do {
    say(`seed ${next}`);
    const random = seededRandom(next);
    const cluster = await openCluster({ nodes: 3, cpuPerNode: 2 });
    const database = new MovingDatabase(cluster.dir, next++);
    try {
      await database.create();
      for (let count = 1; count <= MOVES_OF_ONE && (count === 1 || performance.now() < endMs); count++) {
        const moves = await database.possibleMoves();
        const move = moves[random.int(moves.length)]!;
        say(`  ${count}. ${move}`);
        await database.go(move);
      }
    } finally {
      await cluster.stop();
      await database.remove();
    }
  } while (performance.now() < endMs);
}
