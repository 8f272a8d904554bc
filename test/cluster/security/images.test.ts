/** Jobs of members with images from a registry, under the sandbox's firewall. */
import { mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { traceJob } from '../../../infra/operations/job-trace.ts';
import { newId } from '../../../services/base/ids.ts';
import { shellWords } from '../../../services/base/shell-words.ts';
import { secretsClient } from '../../../services/secrets/client.ts';
import { archiveOf } from '../../helpers/archive-of.ts';
import { failureOf, outputLines } from '../../helpers/cluster.ts';
import { type HttpRelay, startHttpRelay } from '../../helpers/http-relay.ts';
import { REGISTRY_LOGIN, startRegistry, type TestRegistry } from '../../helpers/image-registry.ts';
import { Page } from '../../helpers/page.ts';
import { lacks } from '../../helpers/requirements.ts';
import { shellLayer } from '../../helpers/runtime-layers.ts';
import { openSecureCluster, type SecureCluster } from '../../helpers/secure-cluster.ts';
import { lacksFirewall } from '../../services/sandbox/connect-as.ts';

describe.skipIf(lacks('docker-registry') || lacksFirewall())('a job with an image from a registry', { timeout: 300_000 }, () => {
  let registry: TestRegistry;
  let closed: HttpRelay;
  let secure: SecureCluster;
  let shell: Buffer;

  const push = (name: string, version: string) =>
    registry.push(name, { layers: [shell, archiveOf({ path: 'version', content: `${version}\n` })] });
  const taskOf = (name: string, more = {}) => ({
    run: { command: ['cat', '/version', '/proc/sys/kernel/random/uuid'] },
    image: `${registry.host}/${name}`,
    retry: { maxAttempts: 1 },
    ...more,
  });
  const submit = (quotaGroup: 'sales' | 'ads', tasks: object) =>
    secure[quotaGroup === 'sales' ? 'ann' : 'bob'].temporal.workflow.start('fuxiJob', {
      taskQueue: 'feitian',
      workflowId: newId('job'),
      args: [{ name: 'images', quotaGroup, tasks }],
    });

  beforeAll(async () => {
    [registry, shell] = [await startRegistry(), shellLayer()];
    closed = await startHttpRelay(registry.storage.endpoint);
    vi.stubEnv('FEITIAN_CLOSED_ADDRESSES', new URL(closed.endpoint).host);
    secure = await openSecureCluster();
    await secretsClient(secure.kuafu, 'local').set({ group: 'sales', name: 'REGISTRY', value: REGISTRY_LOGIN });
  }, 400_000);

  afterAll(async () => {
    vi.unstubAllEnvs();
    await secure?.stop();
    closed?.[Symbol.dispose]();
    await registry?.stop();
  }, 120_000);

  test('keeps one digest while the tag moves, and is skipped until the digest changes', async () => {
    const more = (name: string) => ({ cache: true, output: `/teams/sales/${name}` });
    const tasks = { a: taskOf('moving:1', more('a')), b: taskOf('moving:1', { ...more('b'), needs: 'a' }) };
    const run = async (): Promise<string[]> => {
      await (await submit('sales', tasks)).result();
      return outputLines(secure.pangu, '/teams/sales/b');
    };
    await push('moving:1', 'first');
    let moved: Promise<unknown> | undefined;
    registry.front.intercept = ({ method }) => method === 'GET' && (moved ??= push('moving:1', 'second'));
    expect(await run()).toContain('first');
    const second = await run();
    expect(second).toContain('second');
    expect(await run()).toEqual(second);
  });

  test("logs in with its team's secret, and another team gets nothing of it", async () => {
    const { digest } = await push('private/a:1', 'private');
    const file = join(await mkdtemp(join(secure.dir, 'project-')), 'job.json');
    const a = taskOf('private/a:1', { imageLogin: 'REGISTRY', output: '/teams/sales/private' });
    await writeFile(file, JSON.stringify({ name: 'private', tasks: { a } }));
    const { code, stderr } = await secure.ann.feitian('job', 'submit', file, '--wait');
    expect(code, stderr).toBe(0);
    expect(await outputLines(secure.pangu, '/teams/sales/private')).toContain('private');

    expect((await failureOf(await submit('ads', { a: taskOf(`private/a@${digest}`) }))).message).toContain('needs "imageLogin"');
    expect((await failureOf(await submit('ads', { a: taskOf('private/a:1', { imageLogin: 'REGISTRY' }) }))).type).toBe('SecretNotFound');
  });

  test.skipIf(lacks('aws'))('logs in again when the script of the manual has renewed a password that has expired', async () => {
    let password = 'first'.repeat(400);
    const token = (): string => Buffer.from(`AWS:${password}`).toString('base64');
    using api = await startHttpRelay(closed.endpoint);
    api.intercept = (_, response) => response.end(JSON.stringify({ authorizationData: [{ authorizationToken: token() }] }));
    await push('private/ecr:1', 'ecr');
    const bearer = await registry.authorization('private/ecr');
    // ECR asks for Basic, and has no token server.
    const challenge = `Basic realm="${registry.front.endpoint}/",service="ecr.amazonaws.com"`;
    registry.front.intercept = ({ headers }, response) => {
      if (!headers.authorization) return response.writeHead(401, { 'www-authenticate': challenge }).end();
      if (headers.authorization !== `Basic ${token()}`) return response.writeHead(403).end();
      headers.authorization = bearer;
      return undefined;
    };
    const variables = { ...secure.ann.variables, FEITIAN_DIR: secure.dir, AWS_EC2_METADATA_DISABLED: 'true' };
    const exports = Object.entries(variables).map(([name, value]) => shellWords(['export', `${name}=${value}`]));
    const page = await Page.open('reference/images.md', await mkdtemp(join(secure.dir, 'page-')), (commands) =>
      [...exports, commands.replace('aws ecr', `aws --endpoint-url ${api.endpoint} ecr`)].join('\n'),
    );
    const start = () => submit('sales', { a: taskOf('private/ecr:1', { imageLogin: 'REGISTRY' }) });

    await page.section('Passwords that expire');
    await (await start()).result();
    password = 'second'.repeat(400);
    expect((await failureOf(await start())).message).toContain('see "Passwords that expire" in docs/reference/images.md');
    await page.section('Passwords that expire');

    api.intercept = (_, response) => response.writeHead(400).end('{ "__type": "AccessDeniedException" }');
    expect((await page.type('sh renew-registry')).output).toContain('AccessDeniedException');
    await (await start()).result();
    registry.front.intercept = () => {};
  });

  test('says that it waits for its image while the registry is slow', async () => {
    await push('slow:1', 'slow');
    let release = () => {};
    const released = new Promise<void>((resolve) => (release = resolve));
    registry.storage.intercept = () => released;
    const job = await submit('sales', { a: taskOf('slow:1') });
    const waitsFor = async () => (await job.describe()).searchAttributes.FeitianWaitsFor;
    await expect.poll(waitsFor, { interval: 500, timeout: 90_000 }).toEqual(['image']).finally(release);
    await job.result();
    expect(await traceJob(secure.temporal, job.workflowId, job.firstExecutionRunId)).toMatchObject([{ waits: [{ kind: 'image' }] }]);
  });

  test('follows no redirect to a closed address', async () => {
    registry.front.intercept = (_, response) => response.writeHead(307, { location: closed.endpoint }).end();
    expect((await failureOf(await submit('sales', { a: taskOf('moving:1') }))).message).toContain("can't be reached");
    expect(closed.connections).toBe(0);
  });
});
