import { resolve } from 'node:path';
import type { Command } from 'commander';
import type { DemoOptions } from '../demo/options.ts';

/** The demo's own cluster directory. Not `.feitian`, so that the demo does not touch a cluster that runs there. */
const DIRECTORY_DEFAULT = '.feitian-demo';

export function register(program: Command): void {
  program
    .command('demo')
    .description(
      'start a cluster, count words while nodes fail, mirror a database, undo a run, roll back a bad service, and stop everything',
    )
    .argument('[files...]', 'only count the words of these files (default: the manual, while one node is killed and one is slow)')
    .option('--keep', 'leave the cluster running', false)
    .option('--kill-node', 'also kill a node while your own files are counted', false)
    .option('--tour', 'also roll out a service after your own files are counted, and list the addresses of the workflows', false)
    .option('--no-color', 'plain output')
    .option('--dir <directory>', 'directory of the cluster; its contents are deleted first', DIRECTORY_DEFAULT)
    .action(async (files: string[], { dir, ...flags }: Omit<DemoOptions, 'files'>) => {
      const { main } = await import('../demo/main.ts');
      process.exitCode = await main({ ...flags, dir: resolve(dir), files });
    });
}
