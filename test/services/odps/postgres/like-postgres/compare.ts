import { isDeepStrictEqual } from 'node:util';
import { silentLogger } from '../../../../../services/base/log.ts';
import { servePostgres } from '../../../../../services/odps/postgres/serve-postgres.ts';
import { withPostgres } from '../../../../helpers/postgres.ts';
import { type EngineUnderTest, ROOT, startEngine } from '../../engine/engine-under-test.ts';
import type { Driver, Outcome, Step } from './drivers.ts';

export interface Servers {
  odps: EngineUnderTest;
  postgresUrl: string;
  feitianUrl: string;
  stop(): Promise<void>;
}

/** A real Postgres, and the SQL port over tables in Pangu. */
export async function startServers(): Promise<Servers> {
  const [postgres, odps] = await Promise.all([withPostgres(), startEngine()]);
  const user = { ...ROOT, name: 'ann', secret: 'secret' };
  const port = await servePostgres({ engine: odps.engine, findUser: async () => user, measure: (prepare) => prepare(), log: silentLogger });
  return {
    odps,
    postgresUrl: postgres.url,
    feitianUrl: `postgres://ann:secret@${port.address}/feitian`,
    async stop() {
      await port.stop();
      await Promise.all([odps.stop(), postgres.stop()]);
    },
  };
}

export interface Difference {
  step: Step;
  postgres: Outcome;
  feitian: Outcome;
}

/** Errors are compared only by the class of their SQLSTATE. */
const comparable = (outcome: Outcome): unknown => ('sqlState' in outcome ? outcome.sqlState.slice(0, 2) : outcome);

/** Sends each step to both servers. @returns the first with different outcomes, since the tables can differ from then on */
export async function firstDifference(servers: Servers, driver: Driver, steps: Iterable<Step>): Promise<Difference | undefined> {
  for (const step of steps) {
    const postgres = await driver.run(servers.postgresUrl, step);
    const feitian = await driver.run(servers.feitianUrl, step);
    if (!isDeepStrictEqual(comparable(postgres), comparable(feitian))) return { step, postgres, feitian };
  }
  return undefined;
}
