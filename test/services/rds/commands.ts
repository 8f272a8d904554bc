import { expect } from 'vitest';
import type { DatabaseStatus } from '../../../infra/cli/rds/status.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { feitian } from '../../infra/feitian.ts';

/** `feitian rds …` in a cluster. */
export function commandsOf(cluster: () => TestCluster) {
  const run = (args: string[]) => feitian(['rds', ...args], { FEITIAN_DIR: cluster().dir });
  return {
    /** Must succeed. @returns its output */
    async rds(...args: string[]): Promise<string> {
      const { code, stdout, stderr } = await run(args);
      expect(code, stderr).toBe(0);
      return stdout.trim();
    },
    /** Must fail. @returns the message */
    async refused(...args: string[]): Promise<string> {
      const { code, stderr } = await run(args);
      expect(code, stderr).not.toBe(0);
      return stderr.slice(stderr.indexOf('feitian: '));
    },
    status: async (name: string): Promise<DatabaseStatus> => JSON.parse((await run(['status', name, '--json'])).stdout),
  };
}
