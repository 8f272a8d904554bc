import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { outputLines, type TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { feitian } from '../../infra/feitian.ts';

export const jobInitSuite = (cluster: () => TestCluster) =>
  describe.skipIf(lacks('python3'))('the projects of `job init`', () => {
    let directory: string;
    beforeAll(async () => {
      directory = await mkdtemp(join(tmpdir(), 'feitian-test-init-'));
    });
    afterAll(() => rm(directory, { recursive: true, force: true }));

    // The test of docs/first-job.md runs the project in Python.
    it.each(['typescript'])('%s runs as it is written', { timeout: 300_000 }, async (language) => {
      const project = join(directory, language);
      expect((await feitian(['job', 'init', project, '--language', language])).code).toBe(0);
      const { code, stderr } = await feitian(['job', 'submit', join(project, 'job.yaml'), '--wait'], { FEITIAN_DIR: cluster().dir });
      expect(code, stderr).toBe(0);
      expect(await outputLines(cluster().pangu, `/out/${language}`)).toEqual(['Lyon,15,0.75', 'Turin,5,0.25', 'city,total,share']);
    });
  });
