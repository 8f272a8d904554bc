import type { Command } from 'commander';
import { action } from '../../terminal/action.ts';
import { runKeeper } from '../shared/run-keeper.ts';

/** Internal command that Dayu's agent starts: runs the keeper, the process that supervises one guest (VM or container). */
export function registerKeep(ecs: Command): void {
  ecs.command('keep <name> <id>', { hidden: true }).action(action(keep));
}

async function keep(name: string, id: string): Promise<void> {
  const [{ SHUTDOWN_MS_MAX }, { KEEPER_SERVICE }, { startKeeper }] = await Promise.all([
    import('../../../services/ecs/core/service.ts'),
    import('../../../services/ecs/keeper-contract.ts'),
    import('../../../services/ecs/keeper/server.ts'),
  ]);
  await runKeeper(KEEPER_SERVICE, SHUTDOWN_MS_MAX, (config, output) => startKeeper(config, { name, id, env: process.env, ...output }));
}
