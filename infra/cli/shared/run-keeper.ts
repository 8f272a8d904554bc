import type { Command } from 'commander';
import { BUILT_IN_CONFIG } from '../../../services/dayu/contract.ts';
import type { KeeperStart } from '../../../services/keepers/contract.ts';
import type { RoleConfig, RunningRole } from '../../../services/roles/config-contract.ts';
import { action, UsageError } from '../../terminal/action.ts';

type LoadKeeper = () => Promise<(config: RoleConfig, start: KeeperStart) => Promise<RunningRole>>;

/** Adds the internal `rds keep` or `ecs keep`, with which Dayu's agent runs a keeper. `stopMsMax`: the time that Postgres or the guest has to stop. */
export function registerKeep(parent: Command, role: string, stopMsMax: number, load: LoadKeeper): void {
  parent
    .command('keep <name> <id>', { hidden: true })
    .action(action((name: string, id: string) => runKeeper({ name, id }, role, stopMsMax, load)));
}

async function runKeeper(resource: { name: string; id: string }, role: string, stopMsMax: number, load: LoadKeeper): Promise<void> {
  const given = process.env[BUILT_IN_CONFIG];
  if (!given) throw new UsageError("this command is started by a node's agent");
  const [{ createLogger, createWriter }, { runRoles }, startKeeper] = await Promise.all([
    import('../../../services/base/log.ts'),
    import('../cluster/run-roles.ts'),
    load(),
  ]);
  const writer = createWriter();
  const log = createLogger({ role }, undefined, writer);
  const write = (line: string): void => void writer.write(`${line}\n`);
  const configs = [JSON.parse(given) as RoleConfig];
  const start = (_role: string, config: RoleConfig) => startKeeper(config, { ...resource, env: process.env, log, write });
  await runRoles({ roles: [role], configs, start, stopMsMax: stopMsMax + 10_000, log });
}
