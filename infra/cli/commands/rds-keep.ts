import type { Command } from 'commander';
import type { RoleConfig } from '../../../services/base/role.ts';
import { BUILT_IN_CONFIG } from '../../../services/dayu/contract.ts';
import { action, UsageError } from '../ui/action.ts';

/** Internal command: the keeper of one instance, which Dayu's agent starts. */
export function registerKeep(rds: Command): void {
  rds.command('keep <name> <id>', { hidden: true }).action(action(keep));
}

async function keep(name: string, id: string): Promise<void> {
  const given = process.env[BUILT_IN_CONFIG];
  if (!given) throw new UsageError("this command is started by a node's agent");
  const config = JSON.parse(given) as RoleConfig;
  const [{ createLogger, createWriter }, { STOP_MS_MAX }, { KEEPER_SERVICE }, { startKeeper }, { databasePrograms }, { runRoles }] =
    await Promise.all([
      import('../../../services/base/log.ts'),
      import('../../../services/rds/core/service.ts'),
      import('../../../services/rds/keeper-contract.ts'),
      import('../../../services/rds/keeper/server.ts'),
      import('../../setup/database-programs.ts'),
      import('../ui/run-roles.ts'),
    ]);
  const writer = createWriter();
  const log = createLogger({ role: KEEPER_SERVICE }, undefined, writer);
  const write = (line: string): void => void writer.write(`${line}\n`);
  const programs = databasePrograms(config.node!.id);
  const start = (_role: string, own: RoleConfig) => startKeeper(own, { name, id, env: process.env, programs, write, log });
  await runRoles({ roles: [KEEPER_SERVICE], configs: [config], start, stopMsMax: STOP_MS_MAX + 10_000, log });
}
