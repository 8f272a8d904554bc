import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import { processStartTime } from '../../../../services/base/process.ts';
import { chooseDevices, type DeviceShares, deviceIds, withPackableGpus } from '../../../../services/fuxi/core/node/devices.ts';
import { countFitting } from '../../../../services/fuxi/core/pool/resources.ts';
import { startTubo, type Tubo } from '../../../../services/fuxi/tubo/server.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { failureOf, type NodeUnderTest, okay, startNodeUnderTest, tuboConfig } from '../runner/node-under-test.ts';

const withGpus = (gpu: number, cpu = 1) => ({ cpu, memoryMiB: 256 * cpu, virtual: { gpu } });

test('all containers of a task that FuxiMaster puts on a node get devices at once, and at least what they asked for', () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 8 }), fc.integer({ min: 1, max: 400 }), (devices, hundredths) => {
      const resources = withPackableGpus(withGpus(hundredths / 100));
      const taken: DeviceShares[] = [];
      for (let left = countFitting(resources, withGpus(devices, 1_000)); left > 0; left--) {
        const shares = chooseDevices(deviceIds(devices, undefined), taken, resources.virtual.gpu!);
        expect(Object.values(shares ?? {}).reduce((sum, share) => sum + share, 0)).toBeGreaterThanOrEqual(hundredths / 100);
        taken.push(shares!);
      }
    }),
  );
});

describe('a node with two GPUs', () => {
  let node: NodeUnderTest;
  let tubo: Tubo;
  beforeAll(async () => {
    node = await startNodeUnderTest();
    const config = { ...tuboConfig(node.cluster, join(node.dataDir, 'gpus')), node: { id: 'n2', rack: 'r1' }, resources: withGpus(2, 8) };
    tubo = await startTubo(config, { workflows: { signal: async () => 'sent' }, log: silentLogger });
  });
  afterAll(async () => {
    await tubo?.stop();
    await node?.stop();
  });

  /** Starts a command that runs until `end`. Its memory differs from that of the others, so it takes over no runner. */
  let started = 0;
  async function start(gpu: number) {
    const file = join(node.dataDir, newId());
    const script = `echo $CUDA_VISIBLE_DEVICES $PPID > ${file}.new; mv ${file}.new ${file}; until [ -e ${file}.end ]; do sleep 0.02; done`;
    const request = (await node.job()).request({
      task: 'gpu',
      container: newId(),
      node: tubo.node,
      program: { command: ['sh', '-c', script] },
    });
    let beats = 0;
    const control = { signal: new AbortController().signal, heartbeat: () => void beats++ };
    const running = tubo.runBatch({ ...request, resources: { ...withGpus(gpu), memoryMiB: 256 + started++ } }, control);
    const words = () => eventually(() => readFileSync(file, 'utf8').trim().split(' '));
    return {
      devices: async () => (await words())[0],
      parentPid: async () => Number((await words())[1]),
      isWaiting: () => beats > 2 && !existsSync(file),
      async end() {
        writeFileSync(`${file}.end`, '');
        okay(await running);
      },
    };
  }

  test('hides them from a task that has asked for none', async () => {
    const without = await start(0);
    expect(await without.devices()).toBe('-1');
    await without.end();
  });

  test('tells a gang the interface of its address', async () => {
    const job = await node.job();
    await job.directory('gang');
    const program = { command: ['sh', '-c', 'echo "$MASTER_ADDR $GLOO_SOCKET_IFNAME" >&2; exit 1'] };
    const request = { ...job.request({ task: 'gang', node: tubo.node, program }), gang: { size: 1, round: 1 } };
    const result = await tubo.runBatch(request, { signal: new AbortController().signal, heartbeat: () => {} });
    expect(failureOf(result).message).toMatch(/: 127\.0\.0\.1 lo0?$/);
  });

  test('lets fractions share one, makes a batch wait for a busy one, and ends idle containers that hold one', async () => {
    const halves = [await start(0.5), await start(0.5)];
    const whole = await start(1);
    const [shared, alsoShared, own] = await Promise.all([...halves, whole].map((each) => each.devices()));
    expect(alsoShared).toBe(shared);
    expect(own).not.toBe(shared);

    const both = await start(2);
    await expect.poll(both.isWaiting).toBe(true);
    for (const each of [...halves, whole]) await each.end();
    expect(await both.devices()).toBe(`${shared},${own}`);
    for (const each of [...halves, whole]) await expect.poll(async () => processStartTime(await each.parentPid())).toBeUndefined();
    await both.end();
  });
});
