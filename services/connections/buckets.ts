/** What the runner's operators do with a bucket. They run as the sandbox user, so nothing here loads lazily. Errors: ConnectionError. */
import { Bucket } from './s3/bucket.ts';
import { type ObjectDestination, ObjectExport } from './s3/export-objects.ts';
import { HttpClient } from './s3/http-client.ts';
import { listPage } from './s3/list-objects.ts';

const CHECK_MS = 15_000;

interface Trust {
  /** The authorities to trust besides Node's, in PEM. */
  ca?: string | undefined;
}

/** Lists the connection's prefix. It writes nothing, because a key may be read-only. */
export async function checkBucket(url: string, { ca }: Trust): Promise<void> {
  using http = new HttpClient({ ca: () => ca });
  await listPage(new Bucket(url, http, AbortSignal.timeout(CHECK_MS)), '');
}

/** Refuses a prefix with objects that an export may not replace. It writes nothing. */
export async function checkObjects(url: string, { ca }: Trust, prefix: string): Promise<void> {
  using http = new HttpClient({ ca: () => ca });
  await new ObjectExport(new Bucket(url, http), { prefix, ending: '', publication: { runId: '', atMs: 0 } }).inspect();
}

/** @param files local paths. Each is uploaded before the next is asked for, and none is asked for if there is nothing to do. */
export async function writeObjects(
  url: string,
  { ca }: Trust,
  destination: ObjectDestination,
  files: AsyncIterable<string>,
): Promise<{ notes: string[] }> {
  using http = new HttpClient({ ca: () => ca });
  return await new ObjectExport(new Bucket(url, http), destination).run(files);
}
