import { resolve } from 'node:path';
import type { Command } from 'commander';
import type { DemoOptions } from '../../demo/options.ts';

/** The demo's own cluster directory. Not `.feitian`, so that the demo does not touch a cluster that runs there. */
const DIRECTORY_DEFAULT = '.feitian-demo';

export function register(program: Command): void {
  program
    .command('demo')
    .description('start a cluster, put text into Pangu, count its words in a job, show the result and stop everything')
    .argument('[files...]', 'files whose words are counted (default: the text in node_modules)')
    .option('--keep', 'leave the cluster running', false)
    .option('--kill-node', 'kill a node while the job runs', false)
    .option('--tour', 'after the word count, also deploy a service, update it under load, and roll back a bad version', false)
    .option('--no-color', 'plain output')
    .option('--dir <directory>', 'directory of the cluster; its contents are deleted first', DIRECTORY_DEFAULT)
    .action(async (files: string[], { dir, ...flags }: Omit<DemoOptions, 'files'>) => {
      const { main } = await import('../../demo/main.ts');
      process.exitCode = await main({ ...flags, dir: resolve(dir), files });
    });
}
