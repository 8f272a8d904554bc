import { afterAll, beforeAll, expect, test } from 'vitest';
import { replaceDisksWithClones, withClonedDisks } from '../../infra/backup/guest-disks.ts';
import { openDatabase } from '../../services/base/database.ts';
import { silentLogger } from '../../services/base/log.ts';
import { Guests } from '../../services/ecs/client.ts';
import { DISKS_DIRECTORY, diskPath } from '../../services/ecs/contract.ts';
import { type PanguCluster, startPanguCluster } from '../helpers/pangu-cluster.ts';
import { guestOf } from '../services/ecs/core/records.ts';

let cluster: PanguCluster;
beforeAll(async () => {
  cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }] });
});
afterAll(() => cluster.stop());

test('a restore has each disk as it was when the tables were read, and names those that could not be cloned', async () => {
  const { pangu } = cluster;
  const services = { ...cluster.cluster, pangu, log: silentLogger };
  const [dev, busy] = [guestOf('dev'), guestOf('busy')];
  await new Guests(services.nuwa).admit(() => [dev, busy]);
  await pangu.writeFile(diskPath(dev), 'before', { kind: 'random', parents: true });
  const open = await pangu.open(diskPath(busy), 'wx', { kind: 'random', parents: true });
  const names = async () => (await pangu.glob(`${DISKS_DIRECTORY}/*/*`)).map(({ path }) => path.split('/').at(-1));

  await expect(withClonedDisks(services, 'one', () => Promise.reject(new Error('the store is full')))).rejects.toThrow('is full');
  expect(await names()).toEqual(['disk', 'disk']);

  const { db, close } = openDatabase(cluster.databaseUrl);
  await withClonedDisks(services, 'two', async () => {
    const disk = await pangu.open(diskPath(dev), 'r+');
    await disk.pwrite(0, Buffer.from('AFTER'));
    await disk.close();
    // These tables stand in for those that a restore has loaded.
    expect([await replaceDisksWithClones(db, 'two'), await replaceDisksWithClones(db, 'two')]).toEqual([['busy'], ['busy']]);
  }).finally(close);
  await open.close();
  expect([String(await pangu.readFile(diskPath(dev))), await names()]).toEqual(['before', ['disk', 'disk']]);
});
