import postgres from 'postgres';
import { expect, it, onTestFinished } from 'vitest';
import { fsck } from '../../../services/pangu/client.ts';
import { startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { replicasOf } from '../../helpers/random-replicas.ts';
import { Nodes } from './durability/nodes.ts';

async function startCluster() {
  const cluster = await startPanguCluster({
    nodes: ['n1', 'n2', 'n3'].map((id) => ({ id, rack: id })),
    control: { repairMs: 100 },
  });
  onTestFinished(() => cluster.stop());
  return cluster;
}

it('repairs an older disk although nobody reads it, also if it is back before the others', async () => {
  const cluster = await startCluster();
  const [{ pangu }, nodes, { masters }] = [cluster, new Nodes(cluster), replicasOf(cluster)];
  const files = [await pangu.open('/random', 'wx', { kind: 'random' }), await pangu.open('/append', 'wx')];
  for (const file of files) await file.write(Buffer.from('old')).then(() => file.sync());
  nodes.snapshot('n1');
  for (const file of files) await file.write(Buffer.from('new')).then(() => file.close());

  for (const node of cluster.nodes) await nodes.crash(node);
  nodes.rollBack('n1');
  await nodes.start('n1');
  for (const node of ['n2', 'n3']) await nodes.start(node);
  await expect.poll(async () => (await fsck(cluster.cluster.kuafu, pangu.cluster, { verify: true })).problems).toEqual([]);
  const { entries } = await masters.ledger({ kinds: ['replicaBad'], limit: 10 });
  expect(entries.map(({ node }) => node)).toEqual(['n1', 'n1']);

  for (const node of ['n2', 'n3']) await nodes.crash(node);
  for (const { path } of files) expect((await pangu.readFile(path)).toString()).toBe('oldnew');
});

it.for(['up', 'back last'])('repairs the open chunk of an idle log on older disks, with its primary %s', async (primaryIs) => {
  const cluster = await startCluster();
  const [{ pangu }, nodes, sql] = [cluster, new Nodes(cluster), postgres(cluster.databaseUrl, { max: 1 })];
  onTestFinished(() => sql.end());
  const chunk = async () => (await sql`select primary_node as primary, length::int from pangu.chunks`)[0]!;
  const log = await pangu.openLog('/log');
  await log.append(Buffer.from('old'));
  const { primary } = await chunk();
  const older = cluster.nodes.filter((node) => node !== primary);
  for (const node of older) nodes.snapshot(node);
  await log.append(Buffer.from('new'));
  await log.close();
  await expect.poll(chunk).toMatchObject({ length: 6 });

  for (const node of primaryIs === 'up' ? older : cluster.nodes) await nodes.crash(node);
  for (const node of older) nodes.rollBack(node);
  for (const node of [...older, primary]) await nodes.start(node);
  await expect.poll(async () => (await fsck(cluster.cluster.kuafu, pangu.cluster, { verify: true })).problems).toEqual([]);

  await nodes.crash(primary);
  expect((await pangu.readFile('/log')).toString()).toBe('oldnew');
});
