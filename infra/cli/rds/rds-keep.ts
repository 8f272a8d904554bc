import type { Command } from 'commander';
import { action } from '../../terminal/action.ts';
import { runKeeper } from '../shared/run-keeper.ts';

/** Internal command that Dayu's agent starts: runs the keeper, the process that supervises one Postgres instance. */
export function registerKeep(rds: Command): void {
  rds.command('keep <name> <id>', { hidden: true }).action(action(keep));
}

async function keep(name: string, id: string): Promise<void> {
  const [{ STOP_MS_MAX }, { KEEPER_SERVICE }, { startKeeper }, { databasePrograms }] = await Promise.all([
    import('../../../services/rds/core/service.ts'),
    import('../../../services/rds/keeper-contract.ts'),
    import('../../../services/rds/keeper/server.ts'),
    import('../../setup/database-programs.ts'),
  ]);
  await runKeeper(KEEPER_SERVICE, STOP_MS_MAX, (config, output) =>
    startKeeper(config, { name, id, env: process.env, programs: databasePrograms(config.node!.id), ...output }),
  );
}
