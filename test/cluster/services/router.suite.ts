import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { releaseHello } from '../../../infra/cli/demo/hello-releases.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { freePort } from '../../../infra/setup/ports.ts';
import type { RolloutProgress } from '../../../services/dayu/contract.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { removeHello } from '../../helpers/hello-service.ts';
import { pause } from '../../helpers/steady-requests.ts';
import { type Asking, ask } from '../../services/router/ask.ts';

let cluster: TestCluster;
let router: string;
const loads: Load[] = [];

/** Sends a request after the other through the router, from several clients, until it is stopped. */
class Load {
  readonly failures: string[] = [];
  /** Answers by version and node. */
  readonly answers = new Map<string, number>();
  #stopping = false;
  readonly #clients: Promise<unknown>;

  constructor(asking: Asking) {
    loads.push(this);
    const client = async (): Promise<void> => {
      for (; !this.#stopping; await pause()) await this.#ask(asking);
    };
    this.#clients = Promise.all([client(), client(), client()]);
  }

  stop(): Promise<unknown> {
    this.#stopping = true;
    return this.#clients;
  }

  async #ask(asking: Asking): Promise<void> {
    try {
      const { status, text } = await ask(router, asking);
      if (status !== 200) throw new Error(`${status} ${text}`);
      const { version, node } = JSON.parse(text) as { version: string; node: string };
      for (const key of [version, node]) this.answers.set(key, (this.answers.get(key) ?? 0) + 1);
    } catch (error) {
      this.failures.push(String(error));
    }
  }
}

export const routerSuite = (shared: () => TestCluster) =>
  describe('the router of a cluster', () => {
    beforeAll(async () => {
      cluster = shared();
      router = cluster.cluster.info.router!.http;
      for (const version of ['1.0.0', '2.0.0']) await releaseHello(cluster, version);
      await (await cluster.rollOut('1.0.0')).result();
    });
    afterAll(async () => {
      for (const load of loads) await load.stop();
      await removeHello(cluster);
    });

    test('loses no request while a new version is rolled out', async () => {
      const reads = new Load({ method: 'GET' });
      const writes = new Load({ method: 'POST', body: 'x'.repeat(100_000) });
      expect(await (await cluster.rollOut('2.0.0')).result()).toMatchObject({ outcome: 'done' });
      await Promise.all([reads.stop(), writes.stop()]);
      for (const { failures, answers } of [reads, writes]) {
        expect(failures).toEqual([]);
        expect([...answers.keys()].sort()).toEqual(['1.0.0', '2.0.0', 'node-1', 'node-2', 'node-3']);
      }
    });

    test('sends what can be repeated elsewhere when a node is killed', async () => {
      const load = new Load({ method: 'GET' });
      await eventually(() => expect(load.answers.get('node-1')).toBeGreaterThan(10));
      await cluster.cluster.holdNode('node-1');
      load.answers.clear();
      await eventually(() => expect(load.answers.get('node-2')).toBeGreaterThan(100));
      await cluster.cluster.releaseNode('node-1');
      await eventually(() => expect(load.answers.get('node-1')).toBeGreaterThan(10));
      await load.stop();
      expect(load.failures).toEqual([]);
    });

    test('moves requests away from a frozen instance', async () => {
      const { pid } = JSON.parse((await ask(router)).text) as { pid: number };
      process.kill(pid, 'SIGSTOP');
      try {
        const tookMs = await Promise.all(
          Array.from({ length: 9 }, async () => {
            const startedMs = performance.now();
            const { status, text } = await ask(router);
            expect({ status, pid: JSON.parse(text).pid === pid }).toEqual({ status: 200, pid: false });
            return Math.round(performance.now() - startedMs);
          }),
        );
        console.log(`requests to a frozen instance were answered elsewhere after ${Math.max(...tookMs)} ms`);
      } finally {
        process.kill(pid, 'SIGCONT');
      }
    });

    test('gives a canary its share of the requests, however many instances there are', async () => {
      const rolling = await cluster.rollOut('1.0.0', { traffic: ['10%'], gate: { bakeMs: 15_000, healthyWithinMs: 60_000 } });
      const progress = () => rolling.query<RolloutProgress>('progress');
      await expect.poll(async () => (await progress()).phase).toBe('baking');
      expect(await progress()).toMatchObject({ traffic: '10%', nodes: { 'node-1': { state: 'healthy' } } });
      const versions: string[] = [];
      for (let i = 0; i < 100; i++) versions.push((JSON.parse((await ask(router)).text) as { version: string }).version);
      expect((await progress()).phase).toBe('baking');
      expect(versions.filter((version) => version === '2.0.0')).toHaveLength(90);
      expect(await rolling.result()).toMatchObject({ outcome: 'done' });
      expect((await cluster.dayuMaster.application({ application: 'hello' })).shares).toBeUndefined();
    });

    test('finds the service again on a node that has lost its disk, after a deployment of the same version', async () => {
      await cluster.cluster.holdNode('node-3');
      await rm(join(clusterLayoutOf(cluster.dir).dataOf('tubo', 'node-3'), 'services'), { recursive: true });
      await cluster.cluster.releaseNode('node-3');
      await eventually(() => cluster.nuwa.get('/services/dayu-agent/node-3'));
      const rolling = await cluster.rollOut('1.0.0');
      expect(await rolling.result()).toMatchObject({ outcome: 'done' });
      expect((await rolling.query<RolloutProgress>('progress')).nodes).toMatchObject({ 'node-3': { state: 'healthy' } });
      await eventually(async () => expect(JSON.parse((await ask(router)).text).node).toBe('node-3'));
    });

    test('leads a TCP port to a role when a rollout says so', async () => {
      const port = await freePort();
      expect(await (await cluster.rollOut('1.0.0', { routerPorts: { web: port } })).result()).toMatchObject({ outcome: 'unchanged' });
      const { status, text } = await eventually(() => ask(`127.0.0.1:${port}`, { host: 'no-service' }));
      expect({ status, version: JSON.parse(text).version }).toEqual({ status: 200, version: '1.0.0' });
    });
  });
