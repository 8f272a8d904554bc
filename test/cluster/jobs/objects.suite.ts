import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { CreateBucketCommand, GetObjectCommand, ListObjectsV2Command, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { lineageClient } from '../../../services/lineage/client.ts';
import { failureOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { shortJobs } from '../../helpers/short-jobs.ts';

export const objectsSuite = (cluster: () => TestCluster) =>
  describe('objects', () => {
    const Bucket = 'of-jobs';
    let test: TestCluster;
    let s3: S3Client;

    beforeAll(async () => {
      test = cluster();
      const credentials = JSON.parse(await readFile(join(test.dir, 'keys', 's3.json'), 'utf8'));
      const { endpoint, region } = test.cluster.info.oss!;
      s3 = new S3Client({ endpoint, region, credentials, forcePathStyle: true });
      await s3.send(new CreateBucketCommand({ Bucket }));
      const objects = { 'in/a.txt': 'one\ntwo\n', 'in//deep/b.txt': 'three\n', 'in/c.txt.gz': gzipSync('four\n'), 'in/other.csv': 'no' };
      for (const [Key, Body] of Object.entries(objects)) await s3.send(new PutObjectCommand({ Bucket, Key, Body }));
    });
    afterAll(() => s3?.destroy());

    const run = (from: string, to: string, overwrite = false) =>
      test.submit({
        name: 'objects',
        tasks: { only: { run: { command: ['sort'] } } },
        pipes: [
          { source: { filePattern: `oss://${Bucket}/${from}` }, destination: { accessPoint: 'only:input' } },
          { source: { accessPoint: 'only:output' }, destination: { filePattern: `oss://${Bucket}/${to}`, overwrite } },
        ],
      });
    const linesBelow = async (Prefix: string): Promise<string[]> => {
      const { Contents = [] } = await s3.send(new ListObjectsV2Command({ Bucket, Prefix }));
      const texts = Contents.map(async ({ Key }) => (await s3.send(new GetObjectCommand({ Bucket, Key }))).Body!.transformToString());
      return (await Promise.all(texts)).flatMap((text) => text.trim().split('\n')).sort();
    };

    it('a task is skipped while its objects are unchanged', async () => {
      const location = `oss://${Bucket}/skipped`;
      const isSkipped = async (): Promise<boolean> => {
        const handle = await shortJobs(cluster).start(
          { one: { run: { sql: 'select 1 as n' }, output: location } },
          { name: 'skips-objects' },
        );
        await resultOf(handle);
        const { records } = await lineageClient(cluster().kuafu, 'local').describe({ location });
        expect(records).toMatchObject([{ workflowId: handle.workflowId, freshness: 'fresh' }]);
        return JSON.stringify(await handle.query('why')).includes('skipped: unchanged');
      };
      const list = async () => (await s3.send(new ListObjectsV2Command({ Bucket, Prefix: 'skipped/' }))).Contents!;
      expect(await isSkipped()).toBe(false);
      const before = await list();
      expect([await isSkipped(), await isSkipped(), await list()]).toEqual([true, true, before]);
      await s3.send(new PutObjectCommand({ Bucket, Key: before[0]!.Key, Body: 'edited' }));
      expect(await isSkipped()).toBe(false);
      expect(await list()).toMatchObject([{ ETag: before[0]!.ETag }]);
    });

    it('are read and written by a job', async () => {
      await resultOf(await run('in/*.txt*', 'out'));
      expect(await linesBelow('out/')).toEqual(['four', 'one', 'three', 'two']);
      expect(await failureOf(await run('in/a.txt', 'out'))).toMatchObject({ type: 'OutputExists' });
      await resultOf(await run('in/a.txt', 'out', true));
      expect(await linesBelow('out/')).toEqual(['one', 'two']);
    });

    it('that a job reads are not overwritten by it', async () => {
      expect(await failureOf(await run('in/*.txt', 'in', true))).toMatchObject({ type: 'InvalidJob' });
      expect(await failureOf(await run('absent/*', 'out2'))).toMatchObject({ type: 'InputNotFound' });
    });
  });
