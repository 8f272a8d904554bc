import type { Command } from 'commander';
import type { AccessKey } from '../../../services/oss/contract.ts';
import { isBucketName } from '../../../services/oss/core/bucket-name.ts';
import { formatCapability, parseCapability } from '../../../services/zhongkui/client.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { ossOf, withOss } from '../../connect/oss.ts';
import { UsageError } from '../../terminal/action.ts';
import { resultWithText, textOf, type VerbOptions } from '../../terminal/answer.ts';
import { verb } from '../shared/verb.ts';
import { awsTlsVariables, exportLines } from './client-variables.ts';
import { isForAwsClients, registerList, registerRevoke } from './key-access.ts';

type Rights = AccessKey['capabilities'];

/** `feitian key s3 …`: access keys for S3 and DynamoDB clients. */
export function registerS3(key: Command): void {
  const s3 = key.command('s3').description('access keys for S3 and DynamoDB clients');

  verb(
    s3,
    'create <name> [rights...]',
    'make an access key and print its secret, this once. Rights are <resource>:<operation>,… on buckets (oss://) and tables (ots://), with operations read, write and admin; none of these includes another. Without any right, it may read and write the bucket <name>',
    'feitian key s3 create photos',
    'feitian key s3 create camera oss://local/photos/2026:read,write oss://local/music:read --json',
    'feitian key s3 create shop ots://local/carts:read,write ots://local/prices:read',
  ).answer(async (name: string, texts: string[], { dir }: VerbOptions) => {
    const given = rightsOf(texts);
    const { capabilities, pair, buckets, cluster } = await withClusterConnection(dir, async (connection) => {
      const [oss, cluster] = [ossOf(connection), connection.cluster];
      const capabilities = given.length > 0 ? given : [ownBucketRight(name, cluster.name)];
      return { cluster, capabilities, pair: await oss.createKey({ name, capabilities }), ...(await oss.buckets({})) };
    });
    if (given.length === 0 && !buckets.some((bucket) => bucket.name === name))
      process.stderr.write(`feitian: there is no bucket ${name} yet; make it with: feitian oss mb ${name}\n`);
    const rights = capabilities.map((each, i) => `${i === 0 ? 'rights ' : '       '}          ${formatCapability(each)}`);
    const lines = [`accessKeyId      ${pair.accessKeyId}`, `secretAccessKey  ${pair.secretAccessKey}`, ...rights];
    const variables = awsTlsVariables(cluster);
    return resultWithText([...lines, ...exportLines(variables)].join('\n'), cluster.secure ? { ...pair, variables } : pair);
  }, textOf);

  registerList(s3, 'feitian key s3', 'access keys', isForAwsClients);

  verb(
    s3,
    'narrow <accessKeyId> <rights...>',
    'replace the rights of an access key by fewer ones; takes effect everywhere within 5 seconds',
    'feitian key s3 narrow FTABCDEFGHIJKLMNOPQR oss://local/photos/2026:read',
    'feitian key s3 narrow FTABCDEFGHIJKLMNOPQR ots://local/carts:read',
  ).answer(
    async (accessKeyId: string, texts: string[], { dir }: VerbOptions) => {
      const capabilities = rightsOf(texts);
      await withOss(dir, (oss) => oss.narrowKey({ accessKeyId, capabilities }));
      return { accessKeyId, capabilities };
    },
    ({ accessKeyId, capabilities }) => `${accessKeyId} can now only use ${capabilities.map(formatCapability).join(' ')}`,
  );

  registerRevoke(s3, 'feitian key s3', 'an access key');
}

/** Syntax of a right on buckets or tables. A right on tables names either one table or all of them. */
const RIGHT = /^(oss:\/\/[^/]+\/.*|ots:\/\/[^/]+\/([\w.-]{3,255}\/?)?):(read|write|admin)(,(read|write|admin))*$/s;

function rightsOf(texts: readonly string[]): Rights {
  return texts.map((text) => {
    if (!RIGHT.test(text))
      throw new UsageError(
        `${text} is not a right such as oss://local/photos:read,write or ots://local/carts:read,write; the operations are read, write and admin`,
      );
    // Accept a trailing slash, as in `photos/2026/`, and drop it.
    return parseCapability(text.replace(/^(\w+:\/\/[^/]+\/.*[^/])\/(?=:[a-z,]+$)/s, '$1')) as Rights[number];
  });
}

function ownBucketRight(name: string, cluster: string): Rights[number] {
  if (!isBucketName(name))
    throw new UsageError(
      `${name} cannot be the name of a bucket, so say what the key may do, such as oss://${cluster}/photos:read,write or ots://${cluster}/carts:read,write`,
    );
  return { resource: `oss://${cluster}/${name}`, operations: ['read', 'write'] };
}
