import { RdsError } from '../../services/rds/contract.ts';
import type { DatabasePrograms } from '../../services/rds/programs-contract.ts';
import type { Needs } from '../../services/rds/work-contract.ts';
import { beating } from '../beating.ts';
import { withRefusals } from '../refusals.ts';

/** Runs on a node: finds the programs that an instance needs there, or installs them. @returns the version of Postgres. Failures: ProgramMissing. */
export function createPrepareDatabaseNode(programs: DatabasePrograms) {
  const prepare = (needs: Needs): Promise<string> =>
    beating(async () => {
      if (needs.pool) await programs.pgbouncer(needs);
      if (needs.patroni) await programs.patroni();
      return (await programs.postgres(needs)).version;
    });
  return withRefusals([RdsError], { prepare }).prepare;
}
