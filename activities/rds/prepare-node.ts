import { rejectedParameters } from '../../services/rds/client.ts';
import { RdsError } from '../../services/rds/contract.ts';
import type { DatabasePrograms } from '../../services/rds/programs-contract.ts';
import type { ProgramNeeds } from '../../services/rds/work-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import { withRefusals } from '../refusals.ts';

/** Runs on a node: finds or installs the programs that an instance needs (`pool`: PgBouncer). @returns Postgres's version. Failures: ProgramMissing. */
export function createPrepareDatabaseNode(programs: DatabasePrograms) {
  const prepare = (needs: ProgramNeeds): Promise<string> =>
    withHeartbeats(async () => {
      if (needs.pool) await programs.pgbouncer(needs);
      if (needs.patroni) await programs.patroni();
      return (await programs.postgres(needs)).version;
    });
  return withRefusals([RdsError], { prepare }).prepare;
}

/** Runs on a node. @returns the names of the parameters that its Postgres of this version does not accept. Failures: ProgramMissing. */
export function createRejectedDatabaseParameters(programs: DatabasePrograms) {
  const rejected = ({ needs, parameters }: { needs: ProgramNeeds; parameters: Record<string, string> }): Promise<string[]> =>
    withHeartbeats(async () => rejectedParameters((await programs.postgres(needs)).bin, parameters, await programs.runAs()));
  return withRefusals([RdsError], { rejected }).rejected;
}
