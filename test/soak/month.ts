/** Generated months of jobs against their model, with one seed after another. */
import { randomInt } from 'node:crypto';
import { checkScenario } from '../helpers/month/check.ts';
import { generateScenario } from '../helpers/month/scenario.ts';
import { startServers } from '../helpers/month/servers.ts';

const MONTHS_AT_ONCE = 2;
const SHRINK_MS = 20 * 60_000;

export async function run({ minutes, seed = randomInt(1e9), say }: { minutes: number; seed?: number; say: (line: string) => void }) {
  const servers = await startServers();
  const untilMs = Date.now() + minutes * 60_000;
  async function playMonths() {
    do {
      const [own, startedMs] = [seed++, Date.now()];
      const scenario = generateScenario(own);
      say(`seed ${own}: ${scenario.jobs.map(({ reads, mode, sides }) => `${reads} → ${mode} ${sides.join(' and ')}`).join('; ')}`);
      await checkScenario(servers, scenario, SHRINK_MS).catch((cause) => Promise.reject(new Error(`seed ${own} fails`, { cause })));
      say(`seed ${own}: ${scenario.events.length} events passed in ${Math.round((Date.now() - startedMs) / 1000)} s`);
    } while (Date.now() < untilMs);
  }
  // Stopping the servers breaks the other month, whose error could end the process before this one is shown.
  await Promise.all(Array.from({ length: MONTHS_AT_ONCE }, playMonths))
    .catch((error) => {
      say(`${error.message}: ${error.cause?.message}`);
      throw error;
    })
    .finally(servers.stop);
}
