import { readFile } from 'node:fs/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { S3 } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { type OtsWorkKind, otsWorkflowId } from '../../../services/ots/work-contract.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { feitian } from '../../infra/feitian.ts';

/** Frontends start the workflows, and workers have frontends do the steps. The tests follow each other. */
export const otsWorkSuite = (cluster: () => TestCluster) =>
  describe('long work on tables', () => {
    const [Bucket, TableName] = ['of-tables', 'readings-copy'];
    let tables: DynamoDB;
    let s3: S3;

    beforeAll(async () => {
      const { oss, ots } = cluster().cluster.info;
      const key = JSON.parse(await readFile(clusterLayoutOf(cluster().dir).s3KeyFile, 'utf8'));
      tables = new DynamoDB({ endpoint: ots!.endpoint, region: ots!.region, credentials: { ...key } });
      s3 = new S3({ endpoint: oss!.endpoint, region: oss!.region, credentials: { ...key }, forcePathStyle: true });
      await s3.createBucket({ Bucket });
    });
    afterAll(() => {
      for (const client of [tables, s3]) client?.destroy();
    });

    const run = (...args: string[]) => feitian(['ots', ...args], { FEITIAN_DIR: cluster().dir });
    const resultOf = (kind: OtsWorkKind) => cluster().temporal.workflow.getHandle(otsWorkflowId(kind, TableName)).result();
    const SOON = { timeout: 90_000, interval: 200 };
    const KEYS = ['--key', 'device', '--sort', 'at:N'];

    it('an import by command names the row that it left out', async () => {
      const atSeconds = Math.floor(Date.now() / 1_000);
      const rows = Array.from({ length: 500 }, (_, i) => `d${i % 5},${atSeconds + (i < 200 ? -100 - i : 86_400 + i)},room ${i % 2}\r\n`);
      await s3.putObject({ Bucket, Key: 'readings.csv', Body: `\ufeffdevice,at,room\r\n${rows.join('')}d1,noon,hall\r\n` });
      const { code, stderr } = await run('import', `oss://${Bucket}/readings.csv`, 'readings', ...KEYS);
      expect(stderr).toContain('readings has 500 items from 1 file');
      expect(stderr).toContain('readings.csv, row 502: The parameter cannot be converted to a numeric value: noon');
      expect(code).toBe(1);
    });

    it('an export by command and its import give the same items', async () => {
      const exported = await run('export', 'readings', `oss://${Bucket}/out`, '--json');
      expect(exported.code, exported.stderr).toBe(0);
      expect(JSON.parse(exported.stdout)).toMatchObject({ ExportStatus: 'COMPLETED', ItemCount: 500 });
      const imported = await run('import', `oss://${Bucket}/out`, TableName);
      expect(imported, imported.stderr).toMatchObject({ code: 0, stdout: `${TableName} has 500 items from 1 file\n` });
      expect((await tables.scan({ TableName })).Items).toEqual((await tables.scan({ TableName: 'readings' })).Items);
    });

    it('a workflow fills a new index', async () => {
      const KeySchema = [{ AttributeName: 'room', KeyType: 'HASH' as const }];
      await tables.updateTable({
        TableName,
        AttributeDefinitions: [{ AttributeName: 'room', AttributeType: 'S' }],
        GlobalSecondaryIndexUpdates: [{ Create: { IndexName: 'by-room', KeySchema, Projection: { ProjectionType: 'ALL' } } }],
      });
      await expect.poll(() => resultOf('addIndex'), SOON).toMatchObject({ phase: 'done', items: 500 });
      expect((await tables.scan({ TableName, IndexName: 'by-room' })).Count).toBe(500);
    });

    it('a workflow removes the items whose time has passed', async () => {
      await tables.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'at' } });
      const count = async (): Promise<number | undefined> => {
        // A change of the table has the frontend scan for items that are due; otherwise it does so each minute.
        await tables.updateTable({ TableName, DeletionProtectionEnabled: false });
        return (await tables.scan({ TableName, IndexName: 'by-room' })).Count;
      };
      await expect.poll(count, SOON).toBe(300);
      expect(await resultOf('expire')).toMatchObject({ phase: 'done' });
    });
  });
