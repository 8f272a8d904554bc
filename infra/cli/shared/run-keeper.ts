import type { Logger } from '../../../services/base/log.ts';
import type { RoleConfig, RunningRole } from '../../../services/roles/config-contract.ts';
import { BUILT_IN_CONFIG } from '../../../services/dayu/contract.ts';
import { UsageError } from '../../terminal/action.ts';

/** Starts a keeper. `write` takes the output lines of the program that the keeper supervises. */
type StartKeeper = (config: RoleConfig, output: { log: Logger; write(line: string): void }) => Promise<RunningRole>;

/** Runs a keeper, a built-in Dayu role, in this process. `stopMsMax` is how long its supervised program may take to stop. */
export async function runKeeper(role: string, stopMsMax: number, start: StartKeeper): Promise<void> {
  const given = process.env[BUILT_IN_CONFIG];
  if (!given) throw new UsageError("this command is started by a node's agent");
  const [{ createLogger, createWriter }, { runRoles }] = await Promise.all([
    import('../../../services/base/log.ts'),
    import('../cluster/run-roles.ts'),
  ]);
  const writer = createWriter();
  const log = createLogger({ role }, undefined, writer);
  const write = (line: string): void => void writer.write(`${line}\n`);
  const configs = [JSON.parse(given) as RoleConfig];
  await runRoles({ roles: [role], configs, start: (_role, config) => start(config, { log, write }), stopMsMax: stopMsMax + 10_000, log });
}
