import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { releaseHello } from '../../../infra/cli/demo/hello-releases.ts';
import { processStartTime } from '../../../services/base/process.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { SteadyRequests } from '../../helpers/steady-requests.ts';

const ENTRY = '/services/hello-web/node-1';

let cluster: TestCluster;
let requests: SteadyRequests | undefined;

/** The pid in the entry, once the node's agent holds it. */
async function adopted(): Promise<number> {
  const { value, ephemeralOwner } = await cluster.nuwa.get(ENTRY);
  expect(ephemeralOwner).toBeDefined();
  return (JSON.parse(Buffer.from(value).toString()) as { pid: number }).pid;
}

/** Ends the cluster. */
export const servicesOutliveTuboSuite = (shared: () => TestCluster) =>
  describe('services go on without their agent, and end with the cluster', () => {
    beforeAll(async () => {
      cluster = shared();
      await releaseHello(cluster, '6.0.0', { EVENTS_FILE: join(cluster.dir, 'events') });
      await (await cluster.rollOut('6.0.0', { targets: { nodes: ['node-1'] } })).result();
    });
    afterAll(() => requests?.stop());

    test.each(['SIGTERM', 'SIGKILL'] as const)(
      'a service answers every request while its Tubo ends with %s and starts again',
      async (signal) => {
        const service = await adopted();
        requests = new SteadyRequests(cluster.cluster.info.router!.http);
        await eventually(() => expect(requests!.answers).toBeGreaterThan(10));

        const { processes } = await cluster.cluster.status();
        const { pid } = processes.find(({ role, node }) => role === 'node' && node === 'node-1')!;
        process.kill(pid!, signal);
        await cluster.cluster.awaitRestart('node', 'node-1', pid!);
        expect(await eventually(adopted)).toBe(service);

        const before = requests.answers;
        await eventually(() => expect(requests!.answers).toBeGreaterThan(before + 10));
        await requests.stop();
        expect([requests.failures, [...requests.pids]]).toEqual([[], [service]]);
      },
    );

    test('the services end with the cluster, in good order', async () => {
      const service = await adopted();
      const events = join(cluster.dir, 'events');
      await cluster.cluster.stop();
      expect(await processStartTime(service)).toBeUndefined();
      const last = (await readFile(events, 'utf8')).trimEnd().split('\n').at(-1)!;
      expect(JSON.parse(last)).toMatchObject({ event: 'stopped', pid: service });
    });
  });
