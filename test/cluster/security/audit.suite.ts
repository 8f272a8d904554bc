import { once } from 'node:events';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { S3 } from '@aws-sdk/client-s3';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { instancesOf } from '../../../infra/connect/dayu.ts';
import { ossOf } from '../../../infra/connect/oss.ts';
import type { KeyPair } from '../../../services/access-keys/contract.ts';
import { auditService, type StoredRecord } from '../../../services/audit/contract.ts';
import { joinCluster } from '../../../services/nuwa/client.ts';
import { odpsService } from '../../../services/odps/contract.ts';
import { ensureIdentity, keyDirectory, openIdentity, openIssuer, parseCapability } from '../../../services/zhongkui/client.ts';
import { REVOCATION_FRESH_MS } from '../../../services/zhongkui/contract.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { secretsOf } from '../../helpers/secrets.ts';
import { feitian } from '../../infra/feitian.ts';

const RESOURCES = ['oss://local/erin', 'ots://local/erin', 'odps://local/tables/erin', 'nuwa://local/erin'];
const STORE = 'nuwa://local/shennong/';

/** One user works at every entrance, and is then revoked. */
export const auditSuite = (cluster: () => TestCluster) =>
  describe('the audit log and revocation', () => {
    let test: TestCluster;
    let keyFile: string;
    let erin: Awaited<ReturnType<typeof joinCluster>>;
    let key: KeyPair;

    const command = (args: string[], env = {}) => feitian([...args, '--dir', test.dir], env);
    const joinAsErin = async () =>
      joinCluster({
        cluster: 'local',
        nuwa: test.cluster.info.nuwa.kuafu,
        creator: 'test',
        identity: await openIdentity(keyFile, { watch: false }),
      });
    const s3 = (given = key) => new S3({ ...test.cluster.info.oss!, credentials: { ...given }, forcePathStyle: true, maxAttempts: 1 });
    const ots = (given = key) =>
      new DynamoDB({ endpoint: test.cluster.info.ots!.endpoint, region: 'local', credentials: { ...given }, maxAttempts: 1 });
    const iceberg = (path: string, init: RequestInit) => fetch(`${test.cluster.info.oss!.endpoint}/iceberg_tables/v1/${path}`, init);

    async function sql({ accessKeyId, secretAccessKey } = key): Promise<pg.Client> {
      const client = new pg.Client(`postgres://${accessKeyId}:${secretAccessKey}@${test.cluster.info.sql!.address}/feitian`);
      await client.on('error', () => {}).connect();
      return client;
    }

    async function icebergLogin({ accessKeyId, secretAccessKey } = key): Promise<RequestInit> {
      const body = new URLSearchParams({ grant_type: 'client_credentials', client_id: accessKeyId, client_secret: secretAccessKey });
      const answer = (await (await iceberg('oauth/tokens', { method: 'POST', body })).json()) as { access_token: string };
      return { headers: { authorization: `Bearer ${answer.access_token}` } };
    }

    const expectRecords = (...lines: string[]): Promise<StoredRecord[]> =>
      eventually(
        async () => {
          const { records } = await test.kuafu.service(auditService, STORE).list({ user: 'erin', sinceMs: 0, limit: 500 });
          const found = records.map(({ entrance, outcome, action, resource }) => `${entrance} ${outcome} ${action} ${resource}`.trim());
          expect(
            lines.filter((line) => !found.includes(line)),
            found.join('\n'),
          ).toEqual([]);
          return records.filter(({ outcome }) => outcome !== 'lost');
        },
        30_000,
        100,
      );

    beforeAll(async () => {
      test = cluster();
      const keys = keyDirectory(join(test.dir, 'keys'));
      keyFile = keys.fileOf('user/erin');
      const capabilities = RESOURCES.map((resource) => ({ resource, operations: ['read' as const, 'write' as const, 'admin' as const] }));
      const more = ['nuwa://local/services:read', 'dayu://local/erin:read,write,run'].map((text) => parseCapability(text));
      await ensureIdentity(
        await openIssuer(keys),
        keyFile,
        { name: 'user/erin', capabilities: [...capabilities, ...more], ttlMs: 3_600_000 },
        Date.now(),
      );
      erin = await joinAsErin();
      key = await ossOf({ cluster: test.cluster.info, kuafu: erin.kuafu }).createKey({ name: 'laptop', capabilities });
    });
    afterAll(() => erin?.leave());

    it('has the logins, reads, changes and refusals of every entrance', async () => {
      const wrong = { ...key, secretAccessKey: 'private-guess' };
      await erin.nuwa.create('/erin', Buffer.from('private-value'));
      await s3().createBucket({ Bucket: 'erin' });
      await s3().putObject({ Bucket: 'erin', Key: 'a\x1b[2J', Body: 'private-body' });
      await s3().headObject({ Bucket: 'erin', Key: 'a\x1b[2J' });
      await s3().deleteObjects({ Bucket: 'erin', Delete: { Objects: [{ Key: 'b' }] } });
      const session = await sql();
      await session.query("create table erin as select 'private-literal' as a; select * from erin");
      await iceberg('namespaces/default/tables/erin', await icebergLogin());
      await Promise.allSettled([
        erin.nuwa.delete('/other'),
        erin.kuafu.service(odpsService, 'nuwa://local/odps/').query({ sql: 'drop schema other' }).reply,
        session.query('drop table other'),
        sql(wrong),
        sql({ accessKeyId: key.secretAccessKey, secretAccessKey: key.accessKeyId }),
        s3().createBucket({ Bucket: 'other' }),
        s3(wrong).listBuckets(),
        ...['erin', 'other'].map((TableName) => ots().deleteTable({ TableName })),
        ots(wrong).listTables(),
        icebergLogin(wrong),
      ]);
      await session.query('drop table erin');
      await session.end();
      const records = await expectRecords(
        ...['rpc', 'sql', 'iceberg'].map((entrance) => `${entrance} allowed login`),
        ...['sql', 'iceberg', 'ots'].map((entrance) => `${entrance} refused login`),
        'rpc allowed nuwa.create nuwa://local/erin',
        'rpc refused nuwa.delete nuwa://local/other',
        `rpc allowed oss.createKey ${key.accessKeyId}`,
        'sql allowed select odps://local/tables/erin',
        'sql allowed drop table odps://local/tables/erin',
        'sql refused drop table odps://local/tables/other',
        'sql refused drop schema odps://local/schemas/other',
        'iceberg allowed load table odps://local/tables/erin',
        's3 refused login oss://local/',
        's3 allowed s3:GetObject oss://local/erin',
        's3 allowed s3:DeleteObject oss://local/erin/b',
        's3 refused s3:CreateBucket oss://local/other',
        'ots allowed DeleteTable ots://local/erin',
        'ots refused DeleteTable ots://local/other',
      );
      expect(new Set(records.map(({ user, address }) => `${user} ${address}`))).toEqual(
        new Set(['user/erin 127.0.0.1', 'access-key/laptop 127.0.0.1']),
      );
      await expect(erin.kuafu.service(auditService, STORE).append({ records })).rejects.toMatchObject({ code: 'PermissionDenied' });
    });

    it("shows users their own records, and holds neither secrets nor the cluster's own calls", async () => {
      const [own, all] = await Promise.all([
        command(['audit'], { FEITIAN_IDENTITY: keyFile }),
        command(['audit', '--json', '--limit', '9999']),
      ]);
      expect(own.stdout).toMatch(/access-key\/laptop \(user\/erin\) +127.0.0.1 +s3 +allowed +1 +s3:PutObject +oss:\/\/local\/erin\/a\\x1b/);
      expect(own.stdout).not.toContain('user/admin');
      for (const secret of ['private-', key.secretAccessKey, ...(await secretsOf(test)).map(({ value }) => value)])
        expect(all.stdout).not.toContain(secret);
      const records: StoredRecord[] = JSON.parse(all.stdout);
      expect(records.filter(({ user, outcome }) => /^(service|attempt)/.test(user) && outcome === 'allowed')).toEqual([]);
    });

    it('a rotation keeps access keys, and a revocation ends them and all that is open', async () => {
      await erin.leave();
      expect(await command(['key', 'rotate', 'erin', '--overlap', '1ms'])).toMatchObject({ code: 0 });
      erin = await joinAsErin();
      const [session, temporary] = [await sql(), await icebergLogin()];
      const body = new PassThrough();
      body.write(Buffer.alloc(65_536));
      const open = Promise.allSettled([
        erin.nuwa.watchOnce('/erin'),
        erin.kuafu.service(odpsService, 'nuwa://local/odps/').lend({}).reply,
        s3().putObject({ Bucket: 'erin', Key: 'slow', Body: body, ContentLength: 1_000_000 }),
        once(session, 'error'),
      ]);
      await expectRecords('s3 allowed s3:PutObject oss://local/erin/slow');
      expect(await command(['key', 'revoke', 'erin'])).toMatchObject({ code: 0 });
      const revokedAtMs = performance.now();
      const unauthenticated = { reason: { code: 'Unauthenticated' } };
      expect(await open).toMatchObject([
        unauthenticated,
        unauthenticated,
        { reason: { code: 'ECONNRESET' } },
        { value: [{ code: '28000' }] },
      ]);
      await eventually(() => expect(ots().listTables()).rejects.toMatchObject({ name: 'UnrecognizedClientException' }));
      expect(performance.now() - revokedAtMs).toBeLessThan(REVOCATION_FRESH_MS);
      expect((await iceberg('namespaces', temporary)).status).toBe(401);
      await expect(instancesOf({ ...erin, cluster: test.cluster.info })).rejects.toThrow(/revoked/);
      await expect(joinAsErin()).rejects.toThrow(/revoked/);
      await expectRecords('sql refused session', 'rpc refused login');
      await expect.poll(() => ossOf({ cluster: test.cluster.info, kuafu: test.kuafu }).checkKey(key)).toEqual({ works: false });
    });
  });
