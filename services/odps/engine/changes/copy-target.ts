/** The destination of `copy … to`: a Pangu file or an OSS object. It becomes visible only when complete. */
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { hasCode } from '../../../base/errors.ts';
import { newId } from '../../../base/ids.ts';
import { SqlError } from '../../contract.ts';
import type { CopyTarget } from '../../core/change.ts';
import type { SqlUser } from '../../session-contract.ts';
import { TABLES_DIRECTORY } from '../../store/store-files.ts';
import { checkMayWrite } from '../check-rights.ts';
import type { QueryServices } from '../open-query.ts';

type Services = Pick<QueryServices, 'cluster' | 'storage' | 'files' | 'store'>;

interface Destination {
  isFree(): Promise<boolean>;
  /** Uploads the file at the path `local`. Errors: InvalidSql if the destination was created meanwhile. */
  write(local: string, signal: AbortSignal): Promise<void>;
}

/** Errors: InvalidSql if the path can't be written or already exists. PermissionDenied. */
export async function openCopyTarget(services: Services, user: SqlUser, { path, overwrites }: CopyTarget): Promise<Destination> {
  const [, bucket, key] = /^oss:\/\/([^/]+)\/(.*[^/])$/s.exec(path) ?? [];
  const hint = `Name a file such as 'pangu://local/out/x.csv', or an object such as 'oss://photos/x.csv'. For a file on your computer: feitian sql --csv -e "…" > x.csv`;
  if (bucket === undefined && !/^pangu:\/\/.*[^/]$/s.test(path))
    throw new SqlError('InvalidSql', `${path} can't be written`, { details: { hint } });
  checkMayWrite(user, path, services.cluster);
  const destination = bucket === undefined ? fileAt(services, path, overwrites) : objectAt(services, { bucket, key: key! }, overwrites);
  if (!overwrites && !(await destination.isFree())) throw existsError(path);
  return destination;
}

const existsError = (path: string, cause?: unknown): SqlError =>
  new SqlError('InvalidSql', `${path} exists`, { cause, details: { hint: 'To replace it, add (overwrite true).' } });

function fileAt({ storage: { pangu }, store }: Services, path: string, overwrites: boolean): Destination {
  const isFree = (): Promise<boolean> =>
    pangu.stat(path).then(
      () => false,
      (error) => hasCode(error, 'ENOENT') || Promise.reject(error),
    );
  return {
    isFree,
    async write(local, signal) {
      // The file is invisible until it is closed.
      const file = await pangu.open(path, 'w', { parents: true });
      try {
        for await (const bytes of createReadStream(local, { signal })) await file.write(bytes);
        await store.withPathLock(path, async () => {
          if (!overwrites && !(await isFree())) throw existsError(path);
          await file.close();
        });
      } catch (error) {
        await file.abort().catch(() => {}); // report the first error
        throw error;
      }
    },
  };
}

function objectAt(
  { storage: { pangu }, files: { objects } }: Services,
  { bucket, key }: { bucket: string; key: string },
  overwrite: boolean,
): Destination {
  const path = `oss://${bucket}/${key}`;
  const refuse = (error: unknown): never => {
    if (hasCode(error, 'ObjectExists')) throw existsError(path, error);
    if (hasCode(error, 'NoSuchBucket')) throw new SqlError('InvalidSql', `there is no bucket ${bucket}`, { cause: error });
    throw hasCode(error, 'QuotaExceeded') ? new SqlError('QuotaExceeded', `${path}: ${error.reason}`, { cause: error }) : error;
  };
  return {
    async isFree() {
      const { objects: found } = await objects.list({ bucket, prefix: key }).catch(refuse);
      return found[0]?.key !== key;
    },
    async write(local, signal) {
      const id = newId('copy');
      // A staging file. If OSS never takes it over, it is deleted after a day.
      const from = `${TABLES_DIRECTORY}/copies/${id}`;
      await pipeline(createReadStream(local), pangu.createWriteStream(from, { parents: true }), { signal });
      await objects.put({ id, bucket, key, overwrite, from }).catch(refuse);
    },
  };
}
