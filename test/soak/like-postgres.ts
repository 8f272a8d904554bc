import { seededRandom } from '../helpers/seeded-random.ts';
import { firstDifference, startServers } from '../services/odps/postgres/like-postgres/compare.ts';
import { DRIVERS, openDriver } from '../services/odps/postgres/like-postgres/drivers.ts';
import { changeSteps } from '../services/odps/postgres/like-postgres/random-changes.ts';
import { transactionSteps, valueSteps } from '../services/odps/postgres/like-postgres/random-steps.ts';

/** Sends random statements to a real Postgres and to the SQL port, until the time is over or an outcome differs. The seed also selects the driver. */
export async function run({ minutes, seed: first, say }: { minutes: number; seed?: number; say: (line: string) => void }): Promise<void> {
  const endMs = performance.now() + minutes * 60_000;
  const servers = await startServers();
  try {
    let seed = first ?? Math.floor(Math.random() * 2 ** 30);
    do {
      const [name, random] = [DRIVERS[seed % DRIVERS.length]!, seededRandom(seed)];
      const steps = [
        ...changeSteps(random, `c${seed}`, 60),
        ...valueSteps(random, `v${seed}`, 4),
        ...transactionSteps(random, `t${seed}`, 100),
      ];
      const driver = await openDriver(name);
      const difference = await firstDifference(servers, driver, steps).finally(() => driver.close());
      if (difference) throw new Error(`seed ${seed} differs through ${name}: ${JSON.stringify(difference, null, 2)}`);
      say(`seed ${seed++}: ${steps.length} statements through ${name} have the same outcomes`);
    } while (performance.now() < endMs);
  } finally {
    await servers.stop();
  }
}
