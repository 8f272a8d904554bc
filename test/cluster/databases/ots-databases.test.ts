import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { publicDirectory } from '../../../infra/setup/postgres.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';
import { feitian } from '../../infra/feitian.ts';
import { commandsOf } from '../../services/rds/commands.ts';
import { until } from '../../services/rds/hosts.ts';
import { query } from '../../services/rds/writers.ts';

describe('the database of the tables', () => {
  let opened: TestCluster;
  const cluster = (): TestCluster => opened;
  const { rds, refused } = commandsOf(cluster);
  let client: DynamoDB;
  beforeAll(async () => {
    // Each role in its own process, so that a frontend has only its own rights.
    opened = await openCluster({ nodes: 1, together: false });
    const credentials = JSON.parse(await readFile(clusterLayoutOf(opened.dir).s3KeyFile, 'utf8'));
    client = new DynamoDB({ ...opened.cluster.info.ots!, credentials, maxAttempts: 1 });
  });
  afterAll(async () => {
    client?.destroy();
    await opened?.stop();
    await clearTestDirectories();
  });

  const run = (...args: string[]) => feitian(args, { FEITIAN_DIR: opened.dir });
  async function ran(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await run(...args);
    expect(code, stderr).toBe(0);
    return stdout.trim();
  }
  const failure = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) });
  const scan = async (TableName: string) => (await client.scan({ TableName })).Items;
  const ANN = { id: { S: 'ann' }, total: { N: '7' } };

  /** @returns a timestamp before the damage */
  async function writeAndDamage(): Promise<string> {
    const key = { AttributeName: 'id', AttributeType: 'S', KeyType: 'HASH' } as const;
    const table = { TableName: 'carts', KeySchema: [key], AttributeDefinitions: [key], BillingMode: 'PAY_PER_REQUEST' as const };
    await until('a new table', () => client.createTable(table));
    await client.putItem({ TableName: 'carts', Item: ANN });
    const ms = Date.now() + 1;
    await until('the next moment', async () => Date.now() > ms);
    await client.putItem({ TableName: 'carts', Item: { id: ANN.id } });
    return new Date(ms).toISOString();
  }

  async function deleteAll(): Promise<void> {
    for (const TableName of (await client.listTables({})).TableNames!) await client.deleteTable({ TableName });
  }

  test("a table of the cluster's own database is restored, also if its frontend is killed", async () => {
    await ran('archive', 'start', await newTestDirectory());
    const to = await writeAndDamage();
    const { pid } = opened.cluster.info.processes.find(({ role }) => role === 'ots')!;
    const scratch = async () => (await readdir(await publicDirectory())).filter((name) => name.startsWith(`past-${pid}-`));
    const restored = ran('ots', 'restore', 'carts', 'before', '--to', to);
    await until('the replay', async () => (await scratch()).length > 0);
    await opened.cluster.kill('ots');
    expect(await restored).toBe(`before has what carts had at ${to}`);
    expect([await scan('before'), await scan('carts')]).toEqual([[ANN], [{ id: ANN.id }]]);
    expect(await scratch()).toEqual([]);
    expect(await run('ots', 'restore', 'catrs', 'never', '--to', to)).toMatchObject(failure('there was no table catrs'));
    expect((await client.listTables({})).TableNames).toEqual(['before', 'carts']);
  });

  test('tables move to a database of RDS only when there are none, and are restored from its archive', async () => {
    const url = await rds('create', 'keyed', '--disk', '512MiB');
    expect(await run('ots', 'use', '--database', 'keyed')).toMatchObject(failure('has 2 tables (before, carts)'));
    await deleteAll();
    expect(await ran('ots', 'use', '--database', 'keyed')).toBe('the tables are kept in the database keyed, which has 0 tables');
    const to = await writeAndDamage();
    await client.deleteTable({ TableName: 'carts' });
    await ran('ots', 'restore', 'carts', 'carts', '--to', to);
    expect(await scan('carts')).toEqual([ANN]);
    expect(await query(url, 'select name from ots.tables')).toEqual([{ name: 'carts' }]);
    const log = await readFile(join(opened.dir, 'logs', 'ots.log'), 'utf8');
    expect(log).toContain('ots.database_switched');
    expect(log).not.toContain(new URL(url).password);
  });

  test('their database is removed only by force, and then clients are told that it is away', async () => {
    expect(await refused('remove', 'keyed')).toContain('keeps its tables (OTS) there');
    expect(await rds('remove', 'keyed', '--force')).toContain('It had the tables of OTS');
    await expect(scan('carts')).rejects.toMatchObject({ name: 'ServiceUnavailable' });
    expect(await run('ots', 'use', '--own')).toMatchObject(failure('which was removed'));
    expect(await ran('ots', 'use', '--own', '--force')).toContain("the cluster's own database, which has 0 tables");
    await writeAndDamage();
    await deleteAll();
  });
});
