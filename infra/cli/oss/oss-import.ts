import type { Command } from 'commander';
import { messageOf } from '../../../services/base/errors.ts';
import { findS3Settings } from '../../../services/base/s3-settings.ts';
import { OSS_SERVICE } from '../../../services/oss/contract.ts';
import { ossWorkService } from '../../../services/oss/work-contract.ts';
import { callerIn } from '../../connect/caller.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { withOss } from '../../connect/oss.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { wholeNumber } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { runOssWork } from './oss-work.ts';

interface ImportOptions extends VerbOptions {
  endpoint?: string;
  signRequest: boolean;
  region?: string;
  prefix?: string;
  rate?: number;
  wait?: boolean;
}

/** `feitian oss import`: starts a workflow that copies a bucket from another S3 service. */
export function registerImport(oss: Command): void {
  verb(
    oss,
    'import <source> <bucket>',
    'copy the objects of a bucket of another S3 service into a bucket. The access key for the other service is found where the tools of AWS find it, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE. Started again, it leaves out what is there',
    'feitian oss import old-photos photos --endpoint https://s3.example.org --wait',
  )
    .option('--endpoint <url>', 'address of the other service (default: AWS_ENDPOINT_URL or that of the profile, otherwise Amazon S3)')
    .option('--region <name>', 'its region (default: AWS_REGION, AWS_DEFAULT_REGION or that of the profile, otherwise us-east-1)')
    .option('--no-sign-request', 'use no access key, for a public bucket')
    .option('--prefix <text>', 'only keys that begin with this')
    .option('--rate <n>', 'copy at most this many objects per second', wholeNumber)
    .option('--wait', 'show the progress until it has ended; exit code 1 if it failed')
    .answer(async (source: string, bucket: string, { signRequest, prefix, rate, ...options }: ImportOptions) => {
      const { endpoint, region } = await findS3Settings(options).catch((cause) => {
        throw new UsageError(messageOf(cause));
      });
      const { buckets } = await withOss(options.dir, (oss) => oss.buckets({}));
      if (!buckets.some(({ name }) => name === bucket))
        throw new UsageError(`there is no bucket ${bucket}; make it with: feitian oss mb ${bucket}`);
      const credentials = signRequest ? await encryptedCredentials(options.dir, region) : undefined;
      const from = { endpoint: endpoint ?? amazonEndpoint(region), bucket: source, region, prefix, credentials };
      const document = { user: (await callerIn(options.dir)).user, bucket, from, objectsPerSecond: rate };
      await runOssWork('import', document, { ...options, wait: options.wait ?? false });
    });
}

const amazonEndpoint = (region: string): string => `https://s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;

/** Finds the AWS credentials and has OSS encrypt them, because anyone with access to Temporal can read a workflow's input. */
async function encryptedCredentials(dir: string, region: string): Promise<string | undefined> {
  const { S3Client } = await import('@aws-sdk/client-s3');
  try {
    const { accessKeyId, secretAccessKey, sessionToken } = await new S3Client({ region }).config.credentials();
    return await withClusterConnection(dir, async ({ cluster, kuafu }) => {
      const work = kuafu.service(ossWorkService, `nuwa://${cluster.name}/${OSS_SERVICE}/`);
      return (await work.seal({ accessKeyId, secretAccessKey, ...(sessionToken ? { sessionToken } : {}) })).credentials;
    });
  } catch (error) {
    if ((error as Error).name !== 'CredentialsProviderError') throw error;
    process.stderr.write(`feitian: no access key was found, so requests are not signed (${messageOf(error)})\n`);
    return undefined;
  }
}
