import { readFile } from 'node:fs/promises';
import type { TestCluster } from './cluster.ts';

/** The settings with which a secure cluster's gate runs (Linux only). */
export async function gateEnvironment({ cluster }: TestCluster): Promise<Record<string, string>> {
  const { pid } = (await cluster.refresh()).processes.find(({ role }) => role === 'gate')!;
  const variables = (await readFile(`/proc/${pid}/environ`, 'utf8')).split('\0').filter((each) => /^(FEITIAN|TEMPORAL)_/.test(each));
  return Object.fromEntries(variables.map((each) => each.split(/=(.*)/s)));
}
