import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ownDatabaseUrl } from '../../../infra/cluster/database-url.ts';
import { checkDatabase } from '../../../infra/postgres/embedded/server.ts';
import { runProgram } from '../../../services/base/run-program.ts';
import { lacks } from '../../helpers/requirements.ts';
import type { SecureCluster } from '../../helpers/secure-cluster.ts';
import { feitian } from '../../infra/feitian.ts';

const run = async (variables: object, program: string, ...args: string[]): Promise<string> =>
  (await runProgram(program, args, { env: { PATH: process.env.PATH, ...variables }, timeoutMs: 60_000 })).stdout;

/** Any answer shows that the certificate was accepted. */
const FETCH = 'await fetch(process.env.AWS_ENDPOINT_URL_S3)';

export const secureTlsSuite = (cluster: () => SecureCluster) =>
  describe('tls', () => {
    test.skipIf(lacks('psql'))("psql connects with a member's variables, and not without TLS", async () => {
      const { variables } = cluster().ann;
      expect(variables.PGSSLMODE).toBe('verify-full');
      expect(await run(variables, 'psql', '-Atc', 'select 7')).toBe('7\n');
      await expect(run({ ...variables, PGSSLMODE: 'disable' }, 'psql', '-c', 'select 7')).rejects.toThrow('only encrypted');
    });

    test("the AWS SDK reaches S3 and OTS, also through the router, with the administrator's variables", async () => {
      const { oss, ots, router } = cluster().cluster.info;
      const { variables } = JSON.parse((await feitian(['key', 'admin', '--json', '--dir', cluster().dir])).stdout);
      const sdk = (name: string): string => `require(${JSON.stringify(createRequire(import.meta.url).resolve(`@aws-sdk/client-${name}`))})`;
      const script = `new (${sdk('s3')}.S3)().listBuckets().then(({ Buckets }) => console.log(Buckets));
        for (const endpoint of process.argv.slice(1)) new (${sdk('dynamodb')}.DynamoDB)({ endpoint }).listTables();`;
      const endpoints = [ots!.endpoint, `https://${router!.http}`];
      expect(await run(variables, process.execPath, '-e', script, ...endpoints)).toContain('sales');
      for (const url of [oss!.endpoint, ...endpoints]) await expect(fetch(url.replace('https:', 'http:'))).rejects.toThrow();
    });

    test("the cluster's Postgres needs TLS, and a password that cluster.json lacks", async () => {
      const { dir } = cluster();
      const url = await ownDatabaseUrl(dir, cluster().cluster.info);
      expect(await readFile(join(dir, 'cluster.json'), 'utf8')).not.toContain(new URL(url).password);
      await checkDatabase(url);
      await expect(checkDatabase(url.split('?')[0]!)).rejects.toThrow('no encryption');
    });

    test('commands and modules trust the bucket that they are bound to', async () => {
      const bind = { bucket: 'sales' };
      const job = await cluster().submit({
        name: 'trust',
        files: { 'fetch.mjs': `export const source = { async run() { ${FETCH}; } };` },
        tasks: {
          module: { run: { module: 'fetch.mjs#source' }, instances: 1, bind },
          command: {
            run: { command: ['sh', '-c', 'grep -q CERTIFICATE "$AWS_CA_BUNDLE" && ! grep PRIVATE "$AWS_CA_BUNDLE"'] },
            instances: 1,
            bind,
          },
        },
      });
      await job.result();
    });
  });
