import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { type Step, startCluster } from '../../../infra/cluster/launch.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';

afterAll(clearTestDirectories);

it('a cluster comes up without a monitoring program that does not start, and says so', async () => {
  const [dir, programs, steps] = [await newTestDirectory(), join(await newTestDirectory(), 'bin'), [] as Step[]];
  await mkdir(programs, { recursive: true });
  const script = '#!/bin/sh\n[ "$1" = --version ] && exec echo "prometheus, version 3.0.0"\necho "permission denied" >&2\nexit 1\n';
  await writeFile(join(programs, 'prometheus'), script, { mode: 0o755 });
  const env = { PATH: `${programs}:${process.env.PATH}` };
  const cluster = await startCluster({ dir, nodes: 1, monitoring: true, attached: true, env, onStep: (step) => steps.push(step) });
  expect(steps.find(({ step }) => step === 'prometheus')?.detail).toMatch(/^the cluster runs without it, .*prometheus.*\.log$/);
  expect(cluster.info.prometheus).toBeUndefined();
  expect((await cluster.status()).processes.filter(({ role, state }) => role === 'prometheus' || state !== 'ready')).toEqual([]);
}, 180_000);
