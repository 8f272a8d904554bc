import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { feitian } from '../infra/feitian.ts';
import type { TestCluster } from './cluster.ts';

/** Runs `feitian job …` on a cluster, with documents beside its directory. */
export function jobCommand(cluster: () => TestCluster) {
  const job = (...args: string[]) => feitian(['job', ...args, '--dir', cluster().dir]);
  const local = (name: string): string => join(dirname(cluster().dir), name);
  return {
    job,
    local,
    put: (path: string, text: string) => cluster().pangu.writeFile(path, text, { parents: true }),
    async answer<T>(...args: string[]): Promise<T> {
      const { code, stdout, stderr } = await job(...args, '--json');
      expect(code, stderr).toBe(0);
      return JSON.parse(stdout);
    },
    async saved<Document extends { name: string }>(document: Document): Promise<string> {
      await writeFile(local(`${document.name}.json`), JSON.stringify(document));
      return local(`${document.name}.json`);
    },
  };
}
