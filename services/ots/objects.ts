/** OTS's client for OSS, for exports and imports. It may read and write all objects, so operations must check their caller's rights first. */
import type { KuafuClient, ServiceClient } from '../kuafu/contract.ts';
import { OSS_SERVICE } from '../oss/contract.ts';
import { ossFilesService } from '../oss/files-contract.ts';
import type { SourceFile } from './core/copies/import.ts';
import type { ObjectLocation } from './core/copies/requests.ts';
import type { Frontend } from './frontend.ts';

export type OssClient = ServiceClient<typeof ossFilesService>;

const BLOCK_BYTES = 2 ** 20;
const clients = new WeakMap<KuafuClient, OssClient>();

export function ossClientOf({ kuafu, cluster }: Pick<Frontend, 'kuafu' | 'cluster'>): OssClient {
  if (!clients.has(kuafu)) clients.set(kuafu, kuafu.service(ossFilesService, `nuwa://${cluster}/${OSS_SERVICE}/`));
  return clients.get(kuafu)!;
}

/** Lists objects in key order. Errors: NoSuchBucket. */
export async function* listObjects(objects: OssClient, { bucket, prefix }: ObjectLocation, after?: string): AsyncGenerator<SourceFile> {
  let from = after;
  do {
    const page = await objects.list({ bucket, prefix, after: from });
    yield* page.objects;
    from = page.next;
  } while (from !== undefined);
}

/** Errors: NoSuchObject, if the object was replaced or removed. */
export async function* readObject(objects: OssClient, bucket: string, { key, version, size }: SourceFile): AsyncGenerator<Buffer> {
  for (let offset = 0; offset < size; offset += BLOCK_BYTES)
    yield (await objects.read({ bucket, key, version, offset, length: BLOCK_BYTES }, { timeoutMs: 60_000 })).attachment;
}
