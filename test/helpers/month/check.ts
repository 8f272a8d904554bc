import { play } from './play.ts';
import type { Scenario } from './scenario.ts';
import type { Servers } from './servers.ts';
import { type Failure, shrink } from './shrink.ts';

const describe = ({ scenario, message }: Failure) => `${message}\nthe scenario: ${JSON.stringify(scenario)}`;

/** Throws with the shortest failing scenario that it finds in `shrinkMs`. */
export async function checkScenario(servers: Servers, scenario: Scenario, shrinkMs: number): Promise<void> {
  const failure = await play(servers, scenario);
  if (!failure) return;
  console.log(`${describe(failure)}\nshrinking ${failure.scenario.events.length} events`);
  throw new Error(describe(await shrink(failure, (fewer) => play(servers, fewer), Date.now() + shrinkMs)));
}
