import { mkdir, readFile, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Remedy } from '../../../infra/cli/shennong/remedies.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { newId } from '../../../services/base/ids.ts';
import { parseServiceInfo } from '../../../services/nuwa/contract.ts';
import { httpTokenOf, type TestCluster } from '../../helpers/cluster.ts';
import { feitian } from '../../infra/feitian.ts';

/** For three nodes with two disks each. The alerts are sent as Alertmanager sends them; test/dashboards has when they fire. */
export const remediesSuite = (cluster: () => TestCluster) =>
  describe('remedies', () => {
    const run = async (...args: string[]): Promise<string> => (await feitian(args, { FEITIAN_DIR: cluster().dir })).stdout;
    const registered = async (service: string) =>
      (await cluster().nuwa.list(`/services/${service}`)).children.map(({ value }) => parseServiceInfo(value));
    const call = async (url: string, body?: object): Promise<string> => {
      const headers = { authorization: `Bearer ${await httpTokenOf(cluster())}` };
      return await (await fetch(url, { headers, ...(body ? { method: 'POST', body: JSON.stringify(body) } : {}) })).text();
    };

    /** @returns what ends the alert, and what waits for a phase of its remedy */
    async function fire(alertname: string, labels: Record<string, string>) {
      const alert = { labels: { alertname, ...labels }, startsAt: new Date().toISOString(), fingerprint: newId() };
      const send = async (status: string) =>
        call(`${(await registered('shennong'))[0]!.attributes.http}/alerts`, { version: '4', alerts: [{ ...alert, status }] });
      await send('firing');
      const find = async () =>
        (JSON.parse(await run('events', '--json')).remedies as Remedy[]).find(({ workflowId }) =>
          workflowId.includes(alert.fingerprint.slice(0, 8)),
        );
      const until = async (phase: string): Promise<Remedy> => {
        await expect.poll(find, { interval: 1_000 }).toMatchObject({ phase });
        return (await find())!;
      };
      return { end: () => send('resolved'), until };
    }

    test('drain a sick node, and more of them only with an approval', async () => {
      await (await fire('NodeSick', { node: 'node-1' })).until('done');
      const [second, third] = [await fire('NodeSick', { node: 'node-2' }), await fire('NodeSick', { node: 'node-3' })];
      const [{ workflowId }] = [await second.until('waiting'), await third.until('waiting')];
      expect((await run('fuxi', 'nodes')).match(/drained/g)).toHaveLength(1);
      await run('events', '--approve', workflowId);
      await third.end();
      await Promise.all([second.until('done'), third.until('left')]);
      expect((await run('fuxi', 'nodes')).match(/drained: it is sick/g)).toHaveLength(2);
      expect(await run('events')).toContain('drain node-2, until: feitian fuxi undrain node-2');
      for (const node of ['node-1', 'node-2']) await run('fuxi', 'undrain', node);
    });

    test('take a slow disk out, and delete only old logs', async () => {
      const { dataOf, disksOf } = clusterLayoutOf(cluster().dir);
      const logs = join(dataOf('tubo', 'node-2'), 'logs/run/task');
      await mkdir(logs, { recursive: true });
      for (const name of ['1.1.log', '2.1.log']) await writeFile(join(logs, name), Buffer.alloc(1 << 20, 'x'));
      const old = new Date(Date.now() - 25 * 3_600_000);
      await utimes(join(logs, '1.1.log'), old, old);
      const [full, slow] = [
        await fire('DiskAlmostFull', { node: 'node-2' }),
        await fire('DiskSlow', { node: 'node-1', disk: disksOf('node-1', 2)[0]! }),
      ];

      expect((await full.until('done')).text).toContain('1 MiB freed');
      expect(await readFile(join(logs, '1.1.log'), 'utf8')).toContain('this log was removed');
      expect((await readFile(join(logs, '2.1.log'))).length).toBe(1 << 20);
      // The disk of a test may be too full for a remedy without a person.
      await expect.poll(() => run('events')).toMatch(/DiskSlow\S+ +(done|waiting)/);
      const waiting = /--approve (\S+)/.exec(await run('events'));
      if (waiting) await run('events', '--approve', waiting[1]!);
      await slow.until('done');
      await expect.poll(() => run('fs', 'df')).toContain('retiring');
    });

    test('restart a process that hangs', async () => {
      const { pid } = (await cluster().cluster.refresh()).processes.find(({ node }) => node === 'node-3')!;
      const { address } = (await registered('metrics')).find(({ attributes }) => String(attributes.role).includes('shennong'))!;
      const hanging = async () => /^feitian_process_hangs\{(.*)\} 1$/m.exec(await call(`${address}/metrics`))?.[1];
      process.kill(pid, 'SIGSTOP');
      await expect.poll(hanging, { interval: 500 }).toContain(`pid="${pid}"`);
      expect((await feitian(['dayu', 'ps', '--dir', cluster().dir])).stderr).toContain('no answer from node-3');
      expect(await run('status')).toMatch(new RegExp(`node-3 +${pid} +silent.*kill -KILL ${pid}`, 's'));

      const labels = Object.fromEntries([...(await hanging())!.matchAll(/(\w+)="(.*?)"/g)].map(([, name, value]) => [name, value]));
      await (await fire('ProcessHangs', labels)).until('done');
      await cluster().cluster.awaitRestart('node', 'node-3', pid);
      expect(await hanging()).toBeUndefined();
    });
  });
