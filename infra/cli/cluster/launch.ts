import type { Command } from 'commander';
import { type LaunchRequest, runLauncher } from '../../cluster/launcher.ts';

/** Internal command: runs the launcher, the background process with which `feitian up` starts and supervises a local cluster. */
export function register(program: Command): void {
  program
    .command('launch', { hidden: true })
    .argument('<request>')
    .action(async (request: string) => {
      process.exit(await runLauncher(JSON.parse(request) as LaunchRequest));
    });
}
