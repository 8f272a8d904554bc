import type { Command } from 'commander';
import { migrateDatabase } from '../../database.ts';
import { registerSearchAttributes } from '../../temporal/search-attributes.ts';
import { temporalFromEnvironment } from '../../temporal-config.ts';
import { action, print, UsageError } from '../../terminal/action.ts';

/** `feitian migrate`: prepares Postgres and Temporal for a multi-host cluster. `feitian up` does this by itself. */
export function register(program: Command): void {
  program
    .command('migrate')
    .description(
      'create or update the tables in the Postgres at FEITIAN_DATABASE_URL, and the search attributes in Temporal if TEMPORAL_ADDRESS is set',
    )
    .action(
      action(async () => {
        const url = process.env.FEITIAN_DATABASE_URL;
        if (!url)
          throw new UsageError('set FEITIAN_DATABASE_URL to the Postgres to migrate, such as postgres://user:password@host:5432/feitian');
        await migrateDatabase(url);
        const { host, pathname } = new URL(url);
        print(`the tables are up to date in ${host}${pathname}`);
        const temporal = await temporalFromEnvironment(process.env, '.feitian/keys');
        if (!temporal) return;
        await registerSearchAttributes(temporal);
        print(`the search attributes are registered at ${temporal.address}`);
      }),
    );
}
