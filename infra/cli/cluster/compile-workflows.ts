import type { Command } from 'commander';
import { createLogger } from '../../../services/base/log.ts';
import { workflowBundle } from '../../temporal/workflow-bundle.ts';

/** Internal command: the launcher of a local cluster runs it while other processes start, so that the worker finds the workflows compiled. */
export function register(program: Command): void {
  program.command('compile-workflows', { hidden: true }).action(async () => {
    await workflowBundle(createLogger({ role: 'compile-workflows' }));
  });
}
