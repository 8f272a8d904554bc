import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import type { TestCluster } from '../../helpers/cluster.ts';
import { removeHello } from '../../helpers/hello-service.ts';
import { writeSmallApp } from '../../helpers/small-app.ts';
import { pause } from '../../helpers/steady-requests.ts';
import { feitian } from '../../infra/feitian.ts';
import { ask } from '../../services/router/ask.ts';

export const answersSuite = (cluster: () => TestCluster) =>
  describe('rollouts that are judged by answers', () => {
    const run = (...args: string[]) => feitian(args, { FEITIAN_DIR: cluster().dir });
    const push = async (how: Parameters<typeof writeSmallApp>[1], ...args: string[]) =>
      run('app', 'push', await writeSmallApp(join(cluster().dir, '../app'), how), ...args);
    const get = (path = '/') => ask(cluster().cluster.info.router!.http, { path });
    const runs = async (): Promise<string> => JSON.parse((await get()).text).version;
    afterAll(() => removeHello(cluster()));

    test('take back a version that answers 500 to everything, although nobody calls it', async () => {
      expect(await push({ status: '404' })).toMatchObject({ code: 0 });
      expect(await push({ status: '500' })).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(/GET \/ answered 500.*--health none/s),
      });
      expect(await runs()).toBe('v1');
    });

    test('leave logs with times and versions', async () => {
      const { stdout } = await run('app', 'logs', 'hello');
      expect(stdout).toMatch(/^\d{4}-\d\d-\d\d [\d:]{8} v1 starts as v1\n\S+ \S+ (v1\|)?v2(\|v1)? starts as v2\n/);
      expect((await run('app', 'logs', 'hello', '--no-times')).stdout).toBe('starts as v1\nstarts as v2\nstarts as v1\n');
    });

    test('take back versions that fail or are slow for the requests of clients', async () => {
      let isOver = false;
      const client = async (): Promise<void> => {
        for (; !isOver; await pause()) await get('/cart');
      };
      const clients = Promise.all(Array.from({ length: 8 }, client));
      try {
        expect((await push({ status: "url === '/cart' ? 500 : 200" })).stderr).toMatch(
          /answers worse: [1-9]\d* of \d+ requests got 5xx.*before: 0 of/, // requests that are still open count too
        );
        const forced = await run('dayu', 'deploy', 'hello', 'v3', '--health', 'none', '--bake', '0', '--wait');
        expect([forced.code, await runs()]).toEqual([0, 'v3']);
        expect(await run('app', 'rollback', 'hello')).toMatchObject({ code: 0 });
        expect((await push({ delayMs: '500' })).stderr).toMatch(/answers worse: 0 of \d+ requests got 5xx, median \d{3} ms/);
        expect(await runs()).toBe('v1');
      } finally {
        isOver = true;
        await clients;
      }
    });

    test('take back a version that leaves the requests of patient clients open', async () => {
      const asking = setInterval(() => void get('/cart').catch(() => {}), 50);
      const pushed = await push({ delayMs: "url === '/cart' ? 8_000 : 0" }).finally(() => clearInterval(asking));
      expect(pushed).toMatchObject({ code: 1, stderr: expect.stringContaining('answers worse: 0 of') });
    });

    test('ask the path that a push has named, also in the next push', async () => {
      const status = "url === '/well' ? 200 : 500";
      expect(await push({ status }, '--health', '/well')).toMatchObject({ code: 0 });
      const deployed = await run('dayu', 'deploy', 'hello', 'v1', '--health', '/well', '--wait');
      expect(deployed).toMatchObject({ code: 1, stderr: expect.stringContaining('GET /well answered 404') });
      expect(await push({ status })).toMatchObject({ code: 0, stderr: expect.stringContaining('answers not judged') });
    });

    test('take back a version that never answers, and forget its choice of a path', async () => {
      expect(await push({ delayMs: '3_600_000' }, '--health', 'default')).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('GET / got no answer within'),
      });
      expect(await push({})).toMatchObject({ code: 0, stderr: expect.stringContaining('keeps --health /well') });
    });

    test('never replace a secret by a variable', async () => {
      await cluster().dayuMaster.configure({ application: 'hello', values: {}, secrets: { TOKEN: 'x' }, user: 'test' });
      expect(await run('app', 'env', 'hello', 'A=1', 'TOKEN=y')).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('TOKEN is a secret of hello'),
      });
      expect((await cluster().dayuMaster.application({ application: 'hello' })).configuration).toMatchObject({
        secrets: { TOKEN: expect.anything() },
      });
    });
  });
