import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { paginateListObjectsV2, type S3 } from '@aws-sdk/client-s3';
import { type Clients, readObject } from './clients.ts';
import { Ledger, type Load } from './load.ts';

const Bucket = 'objects';
/** Small and large objects are stored in different ways. */
const SIZES = [100, 20_000, 100, 300_000, 1_200_000];

const bytesOf = (id: number): Buffer => Buffer.alloc(SIZES[id % SIZES.length]!, createHash('sha256').update(`${id}`).digest().subarray(1));

async function compare(s3: S3, id: number): Promise<void> {
  assert.ok(bytesOf(id).equals(await readObject(s3, Bucket, `${id}`)), `the object ${id} has other bytes`);
}

async function list(client: S3): Promise<number[]> {
  const ids: number[] = [];
  for await (const { Contents = [] } of paginateListObjectsV2({ client }, { Bucket })) ids.push(...Contents.map(({ Key }) => Number(Key)));
  return ids;
}

export async function objectsLoad(clients: Clients): Promise<Load> {
  const ledger = new Ledger();
  const verified = new Set<number>();
  await clients.s3(clients.present[0]!).createBucket({ Bucket });
  return {
    name: 'S3',
    kind: 'requests',
    pauseMs: 6_000,
    async step(host) {
      const s3 = clients.s3(host);
      await compare(s3, await ledger.write((id) => s3.putObject({ Bucket, Key: `${id}`, Body: bytesOf(id) })));
    },
    async verify(host, scope) {
      const s3 = clients.s3(host);
      const ids = await ledger.check(() => list(s3));
      for (const id of ids.filter((id) => scope === 'all' || !verified.has(id))) {
        await compare(s3, id);
        verified.add(id);
      }
      return ids.length;
    },
  };
}
