import { buffer } from 'node:stream/consumers';
import type { AttributeValue, ImportTableInput } from '@aws-sdk/client-dynamodb';
import { newId } from '../../../services/base/ids.ts';
import type { KuafuClient } from '../../../services/kuafu/contract.ts';
import { filesHandlers } from '../../../services/oss/files/handlers.ts';
import { tableArn } from '../../../services/ots/core/describe.ts';
import type { Frontend } from '../../../services/ots/frontend.ts';
import { serveTables } from '../../../services/ots/http/server.ts';
import { listObjects, type OssClient, readObject } from '../../../services/ots/objects.ts';
import { exportTable } from '../../../services/ots/work/export.ts';
import { workHandlers } from '../../../services/ots/work/handlers.ts';
import { importTable } from '../../../services/ots/work/import.ts';
import { parseCapability } from '../../../services/zhongkui/client.ts';
import { withStore } from '../oss/store/store-under-test.ts';
import { clientsOf, openFrontend, SECRET } from './frontend-under-test.ts';
import { plainClient } from './plain-client.ts';

export type Row = Record<string, AttributeValue>;
export const BUCKET = 'copies';

export const definitionOf = (TableName: string, type: 'S' | 'N' = 'S'): ImportTableInput['TableCreationParameters'] & object => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: type }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
});

const idOf = (arn: string | undefined): string => arn!.split('/').at(-1)!;

/** Frontends over a real Postgres, a real Pangu and the real store of objects, which they call without a network. */
export async function withCopies() {
  const oss = await withStore();
  await oss.store.createBucket({ name: BUCKET, owner: 'test', settings: {} });
  const { pangu, databaseUrl } = oss.cluster;
  const objects = filesHandlers(oss) as unknown as OssClient;
  const parts = { kuafu: { service: () => objects } as unknown as KuafuClient, pangu: async () => pangu };
  const capabilities = ['ots', 'oss'].map((scheme) => parseCapability(`${scheme}://local/:read,write,admin`));
  /** Its client has rights on objects too. */
  async function anotherFront(more: Partial<Frontend> = {}) {
    const { front, work, close } = await openFrontend(databaseUrl, { ...parts, ...more });
    const served = await serveTables({
      frontend: front,
      findKey: async (accessKeyId) => ({ accessKeyId, name: 'test', secret: SECRET, capabilities }),
    });
    const { client } = clientsOf(served.url);
    const plain = plainClient(served.url, { secretAccessKey: SECRET });
    return { front, work, client, plain, close: () => Promise.all([client.destroy(), plain.close(), served.stop()]).then(close) };
  }
  const opened = await anotherFront();
  const { client } = opened;
  const find = async (prefix: string) => {
    const found = [];
    for await (const file of listObjects(objects, { bucket: BUCKET, prefix })) found.push(file);
    return found;
  };
  return {
    ...opened,
    oss,
    objects,
    anotherFront,
    keys: async (prefix: string) => (await find(prefix)).map(({ key }) => key),
    get: async (key: string) => buffer(readObject(objects, BUCKET, (await find(key))[0]!)),
    async put(key: string, content: string | Uint8Array) {
      const id = newId();
      await pangu.writeFile(`/${id}`, content);
      await objects.put({ id, bucket: BUCKET, key, from: `/${id}`, overwrite: true });
    },
    async fill(name: string, items: Row[]) {
      await client.createTable(definitionOf(name));
      for (let at = 0; at < items.length; at += 25)
        await client.batchWriteItem({ RequestItems: { [name]: items.slice(at, at + 25).map((Item) => ({ PutRequest: { Item } })) } });
    },
    async scan(TableName: string) {
      const items: Row[] = [];
      let ExclusiveStartKey: Row | undefined;
      do {
        const page = await client.scan({ TableName, ExclusiveStartKey });
        items.push(...page.Items!);
        ExclusiveStartKey = page.LastEvaluatedKey;
      } while (ExclusiveStartKey);
      return items;
    },
    async startExport(name: string, S3Prefix = name, by = client) {
      const { ExportArn } = (await by.exportTableToPointInTime({ TableArn: tableArn(name), S3Bucket: BUCKET, S3Prefix }))
        .ExportDescription!;
      return { task: idOf(ExportArn), describe: async () => (await client.describeExport({ ExportArn })).ExportDescription! };
    },
    async startImport(name: string, S3KeyPrefix: string, more: Partial<ImportTableInput> = {}) {
      const request = { S3BucketSource: { S3Bucket: BUCKET, S3KeyPrefix }, TableCreationParameters: definitionOf(name) };
      const { ImportArn } = (await client.importTable({ ...request, InputFormat: 'DYNAMODB_JSON', ...more })).ImportTableDescription!;
      return { task: idOf(ImportArn), describe: async () => (await client.describeImport({ ImportArn })).ImportTableDescription! };
    },
    /** One step with one batch. The rate decides how many items that has; the test does not wait for it. */
    async step(
      kind: 'export' | 'import',
      task: string,
      items: number,
      { front = opened.front, cursor }: { front?: Frontend; cursor?: string } = {},
    ) {
      const pace = { objects: 0, bytes: 0, hasTime: false, atOnce: () => items };
      const record = async (more: number, bytes: number): Promise<void> => {
        pace.objects += more;
        pace.bytes += bytes;
      };
      const work = kind === 'export' ? exportTable : importTable;
      return {
        ...(await work.step(front, { user: 'test', task }, cursor, Object.assign(pace, { record }) as never)),
        objects: pace.objects,
      };
    },
    abandon: (kind: 'export' | 'import', task: string, isCancelled: boolean, reason = '') =>
      workHandlers(opened.front).abandon({ kind, task, reason, isCancelled }, undefined as never),
    close: () => opened.close().finally(oss.stop),
  };
}
export type Copies = Awaited<ReturnType<typeof withCopies>>;
