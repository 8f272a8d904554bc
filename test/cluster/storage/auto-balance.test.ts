import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { WorkflowHandle } from '@temporalio/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { whileUpgrading } from '../../../services/dayu/client.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import type { ServiceClient } from '../../../services/kuafu/contract.ts';
import { fsck } from '../../../services/pangu/client.ts';
import { type MasterContract, masterService } from '../../../services/pangu/master-contract.ts';
import { BALANCE_ID, type WorkProgress } from '../../../services/pangu/work-contract.ts';
import { httpTokenOf, openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { differenceOf, leastBytesToMove } from '../../helpers/least-moves.ts';
import { lacksMounts } from '../../helpers/requirements.ts';
import { scrapeText, targetsOf } from '../../helpers/scrape.ts';
import { mountSmallDisk, unmountDisk } from '../../helpers/small-disks.ts';

const MIB = 2 ** 20;
const THRESHOLD = 0.1;
const WAIT_MS = 120_000;

describe.skipIf(lacksMounts())('a fourth node joins three full ones', { timeout: 600_000 }, () => {
  const content = randomBytes(120 * MIB);
  let dir: string;
  let disks: string[];
  let test: TestCluster;
  let master: ServiceClient<MasterContract>;
  let leastBytes: number;

  const servers = async () => (await master.servers({})).servers;
  const moves = async () => (await master.ledger({ kinds: ['replicaMoved'], limit: 5_000 })).entries;

  async function workerMetrics(): Promise<string> {
    const token = await httpTokenOf(test);
    const { children } = await test.nuwa.list('/services/shennong');
    const shennong = new URL(JSON.parse(Buffer.from(children[0]!.value).toString()).attributes.http).host;
    const targets = await targetsOf(shennong, token);
    return await scrapeText(targets.find(({ labels }) => labels.role === 'worker')!.targets[0], token);
  }

  async function untilState(state: string): Promise<void> {
    await eventually(async () => expect(await workerMetrics()).toContain(`feitian_pangu_balance_state{state="${state}"} 1`), WAIT_MS);
  }

  /** Waits until an automatic balance runs and moves replicas. */
  async function runningBalance(): Promise<WorkflowHandle> {
    const { runId } = await eventually(async () => {
      const described = await test.temporal.workflow.getHandle(BALANCE_ID).describe();
      expect(described.status.name).toBe('RUNNING');
      return described;
    }, WAIT_MS);
    const before = (await moves()).length;
    await eventually(async () => expect((await moves()).length).toBeGreaterThan(before), WAIT_MS);
    return test.temporal.workflow.getHandle(BALANCE_ID, runId);
  }

  beforeAll(async () => {
    dir = await mkdtemp(join(tmpdir(), 'feitian-test-'));
    disks = [1, 2, 3, 4].map((n) => join(dir, `nodes/node-${n}/pangu-chunk`));
    for (const disk of disks) mountSmallDisk(disk, 180);
    test = await openCluster({ dir, nodes: 3, racks: 3, together: false });
    master = test.kuafu.service(masterService, `nuwa://${test.cluster.info.name}/pangu-master/`);
    await master.setHealing({ settings: { balanceEnabled: 0, balanceAfterMs: 5_000, balanceBytesPerSecond: MIB / 2 } });
    await test.pangu.writeFile('/data', content, { replicas: 3, chunkBytes: MIB / 2 });
    await test.cluster.addNode('node-4', 'rack-new');
    await eventually(async () => {
      expect(await servers()).toHaveLength(4);
      // The free space that the servers report has followed the write.
      for (const { bytes, freeBytes, totalBytes } of await servers()) expect(bytes + freeBytes).toBeLessThanOrEqual(totalBytes);
    });
    await untilState('off');
    leastBytes = leastBytesToMove(await servers(), THRESHOLD);
  }, 300_000);

  afterAll(async () => {
    await test?.stop();
    for (const disk of disks) unmountDisk(disk);
    await rm(dir, { recursive: true, force: true });
  });

  it('nothing moves while balancing is switched off, or a repair runs', async () => {
    await master.claimRepair({ holder: 'test', forMs: 600_000 });
    await master.setHealing({ settings: { balanceEnabled: 1 } });
    await untilState('repair');
    expect(await moves()).toEqual([]);
    await master.claimRepair({ holder: 'test', forMs: 0 });
  });

  it('a balance starts by itself, explains itself, and ends for an upgrade', async () => {
    const balance = await runningBalance();
    expect(await (await balance.describe()).staticSummary()).toMatch(/^balance nodes whose fill differs by \d\d percentage points$/);
    const { currentDetails } = await balance.query<{ currentDetails: string }>('__temporal_workflow_metadata');
    expect(currentDetails).toMatch(/Automatic balancing of nodes.*node-4.*the threshold is 10/s);
    await whileUpgrading(test.nuwa, async () => {
      expect(await balance.result()).toMatchObject({ outcome: 'incomplete', obstacle: 'upgrade' });
      expect((await balance.query<WorkProgress>('progress')).bytesLeft).toBeGreaterThan(leastBytes / 2);
      await untilState('upgrade');
    });
  });

  it('the next one ends for a manual balance', async () => {
    const balance = await runningBalance();
    const manual = await test.temporal.workflow.start('panguBalance', {
      taskQueue: FEITIAN_QUEUE,
      workflowId: 'manual',
      args: [{ bytesPerSecond: 1 }],
    });
    expect(await balance.result()).toMatchObject({ outcome: 'incomplete', obstacle: 'otherWork' });
    await untilState('otherWork');
    await manual.cancel();
  });

  it('although a master and the new node are killed, the nodes come within the threshold, with at most a tenth more moved than needed', async () => {
    await master.setHealing({ settings: { balanceBytesPerSecond: 2 * MIB } });
    for (const [role, of] of [['pangu-master'], ['pangu-chunk', 'node-4']] as const) {
      await runningBalance();
      const { pid } = await test.cluster.kill(role, of);
      await test.cluster.awaitRestart(role, of, pid!);
    }
    await eventually(async () => {
      expect((await test.temporal.workflow.getHandle(BALANCE_ID).describe()).status.name).toBe('COMPLETED');
      expect(await workerMetrics()).toContain('feitian_pangu_balance_state{state="even"} 1');
      expect((await servers()).filter(({ up }) => up)).toHaveLength(4);
      expect(differenceOf(await servers())).toBeLessThanOrEqual(THRESHOLD);
    }, 2 * WAIT_MS);

    const movedBytes = (await moves()).reduce((sum, { bytes }) => sum + bytes, 0);
    console.log(`moved ${(movedBytes / leastBytes).toFixed(3)} times the least, ${leastBytes} bytes`);
    expect(movedBytes).toBeLessThanOrEqual(1.1 * leastBytes);
    expect(await workerMetrics()).toContain('feitian_pangu_balance_pending_bytes 0');
    const fills = [...(await workerMetrics()).matchAll(/^feitian_pangu_node_fill_ratio\{.*\} (\S+)$/gm)].map(([, fill]) => Number(fill));
    expect(fills).toHaveLength(4);
    expect(Math.min(...fills)).toBeGreaterThan(0);
    expect(Math.max(...fills) - Math.min(...fills)).toBeLessThanOrEqual(THRESHOLD);
    expect((await test.pangu.readFile('/data')).equals(content)).toBe(true);
    expect((await fsck(test.kuafu, test.cluster.info.name, { verify: true })).problems).toEqual([]);
  });
});
