import type { Command } from 'commander';
import { callerIn } from '../../connect/caller.ts';
import { type Oss, onOss, withOss } from '../../connect/oss.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { size, wholeNumber } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { bucketTable } from './bucket-view.ts';
import { registerImport } from './oss-import.ts';
import { runOssWork } from './oss-work.ts';

/** `feitian oss …`: buckets and their quotas. Objects are read and written with S3 clients instead. */
export function register(program: Command): void {
  const oss = program.command('oss').description('object storage with the S3 protocol: buckets and their limits');

  verb(oss, 'ls', 'list the buckets, how much is in them, and their limits', 'feitian oss ls', 'feitian oss ls --json').run(
    onOss,
    async (oss) => (await oss.buckets({})).buckets,
    (buckets) => (buckets.length > 0 ? bucketTable(buckets) : 'there are no buckets; make one with: feitian oss mb'),
  );

  verb(oss, 'mb <bucket>', 'make a bucket', 'feitian oss mb photos').run(onOss, async (oss, bucket: string) => {
    await oss.createBucket({ bucket });
    return { bucket };
  });

  verb(oss, 'rb <bucket>', 'remove an empty bucket', 'feitian oss rb photos', 'feitian oss rb photos --force')
    .option('--force', 'first remove all its objects, with all their versions')
    .answer(async (bucket: string, { force, ...options }: VerbOptions & { force?: boolean }) => {
      const { user } = await callerIn(options.dir);
      if (force) return await runOssWork('empty', { user, bucket, removeBucket: true }, { ...options, wait: true });
      await withOss(options.dir, (oss) => oss.removeBucket({ bucket }));
      return { removed: bucket };
    });

  registerImport(oss);

  registerQuota(oss.command('quota').description('limit what is in a bucket; all versions and no replicas are counted'));
}

function registerQuota(quota: Command): void {
  verb(
    quota,
    'set <bucket>',
    'limit a bucket; existing objects stay, even if they are over the limit',
    'feitian oss quota set photos --bytes 100GiB --objects 1000000',
  )
    .option('--bytes <size>', 'total size of its objects, such as 10GiB', size)
    .option('--objects <n>', 'number of its objects', wholeNumber)
    .answer((bucket: string, { dir, bytes: bytesMax, objects: objectsMax }: VerbOptions & { bytes?: number; objects?: number }) => {
      if (bytesMax === undefined && objectsMax === undefined) throw new UsageError('give --bytes, --objects or both');
      const limits = { ...(bytesMax === undefined ? {} : { bytesMax }), ...(objectsMax === undefined ? {} : { objectsMax }) };
      return withOss(dir, (oss) => setQuota(oss, bucket, limits));
    }, describeQuota);

  verb(quota, 'clear <bucket>', 'remove the limits of a bucket', 'feitian oss quota clear photos').run(
    onOss,
    (oss, bucket: string) => setQuota(oss, bucket, { bytesMax: null, objectsMax: null }),
    describeQuota,
  );
}

/** @returns the bucket, or only its name and new limits if the user may not list it */
async function setQuota(oss: Oss, bucket: string, limits: { bytesMax?: number | null; objectsMax?: number | null }) {
  await oss.setQuota({ bucket, ...limits });
  return (await oss.buckets({})).buckets.find(({ name }) => name === bucket) ?? { name: bucket, ...limits };
}

const describeQuota = (found: Awaited<ReturnType<typeof setQuota>>): string | undefined =>
  'objects' in found ? bucketTable([found]) : undefined;
