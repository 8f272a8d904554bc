import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { DefaultLogger, Runtime } from '@temporalio/worker';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createSetDraining } from '../../../../activities/dayu/set-draining.ts';
import { register } from '../../../../infra/cli/pangu/fs.ts';
import { withClusterConnection } from '../../../../infra/connect/cluster.ts';
import { panguMasterOf } from '../../../../infra/connect/pangu-master.ts';
import { openStage as openWorkflowStage, type Stage as WorkflowStage } from '../../../helpers/fuxi-workflows.ts';
import { playWork, type WorkPlay, type WorkTrace } from '../../../helpers/pangu-work.ts';
import { openStage, type Ran, runVerbs, type Stage } from '../../cli-stage.ts';

describe('feitian fs undrain', () => {
  let stage: Stage;
  let workflows: WorkflowStage;
  beforeAll(async () => {
    // What workers log would stand among what the verbs print.
    Runtime.install({ logger: new DefaultLogger('ERROR', () => {}) });
    [stage, workflows] = await Promise.all([openStage(), openWorkflowStage([])]);
    const file = join(stage.dir, 'cluster.json');
    const info = JSON.parse(await readFile(file, 'utf8'));
    info.temporal = { address: workflows.environment.address, namespace: 'default' };
    await writeFile(file, JSON.stringify(info));
  });
  afterAll(async () => {
    await workflows?.close();
    await stage?.stop();
  });

  const feitian = (verb: string, ...rest: string[]): Promise<Ran> => runVerbs([register], ['fs', verb, '--dir', stage.dir, ...rest]);
  const draining = async (): Promise<string[]> => {
    const { nodes } = JSON.parse((await feitian('df', '--json')).stdout) as { nodes: { node: string; draining: boolean }[] };
    return nodes.filter((node) => node.draining).map(({ node }) => node);
  };
  /** Drains that copy nothing, of servers that are there. */
  const withDrains = (onStep: WorkPlay['onStep'], act: (trace: WorkTrace) => Promise<void>): Promise<unknown> =>
    withClusterConnection(stage.dir, (member) =>
      playWork(workflows, { onStep, activities: { setDraining: createSetDraining({ panguMaster: panguMasterOf(member) }) } }, act),
    );

  test('takes back a node whose drain has ended; the drain, df and cancel tell of it', async () => {
    await withDrains(
      () => ({ done: true }),
      async () => {
        const back = 'feitian fs undrain node-1';
        expect(await feitian('drain', 'node-1', '--id', 'ended', '--wait')).toMatchObject({
          code: 0,
          stdout: expect.stringContaining(back),
        });
        await expect.poll(draining).toEqual(['node-1']);
        expect((await feitian('df')).stdout).toContain(back);
        expect(await feitian('cancel', 'ended')).toMatchObject({ code: 1, stderr: expect.stringContaining('already ended (completed)') });
        expect(await feitian('undrain', 'node-1')).toMatchObject({ code: 0, stderr: '', stdout: 'node-1: can take new data again\n' });
        await expect.poll(draining).toEqual([]);
        expect((await feitian('df')).stdout).not.toContain('undrain');
      },
    );
  });

  test('ends a drain that runs, when all its nodes are named', async () => {
    await withDrains(
      () => delay(100, {}),
      async (trace) => {
        await feitian('drain', 'node-1', 'node-2', '--id', 'running');
        await expect.poll(() => trace.calls).toContain('drain node-2');
        await expect.poll(draining).toEqual(['node-1', 'node-2']);
        expect(await feitian('undrain', 'node-1')).toMatchObject({
          code: 1,
          stderr: expect.stringContaining('running also drains node-2'),
        });
        expect(JSON.parse((await feitian('undrain', 'node-1', 'node-2', '--json')).stdout)).toMatchObject({ ended: ['running'] });
        await expect.poll(draining).toEqual([]);
        const { status } = await workflows.environment.client.workflow.getHandle('running').describe();
        expect(status.name).toBe('CANCELLED');
      },
    );
  });

  test('says so when no such node is there', async () => {
    expect(await feitian('undrain', 'node-9')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('chunk server node-9 is not running'),
    });
  });
});
