/** The Web UI's handler with a real Temporal, UI server and provider. Its gate has no rules: test/cluster/security/secure-web.suite.ts has the real one. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createSecureServer, type Http2SecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { TestWorkflowEnvironment } from '@temporalio/testing';
import fc from 'fast-check';
import { Agent } from 'undici';
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { STATUS } from '../../../infra/errors.ts';
import { createWebHandler, type WebOptions } from '../../../infra/gate/web/handler.ts';
import { targetOf } from '../../../infra/gate/web/login.ts';
import { SESSION_TTL_MS } from '../../../infra/gate/web/sessions.ts';
import type { WebHandler } from '../../../infra/pages/serve-replies.ts';
import type { PagesHost } from '../../../infra/pages/viewer.ts';
import { WEB_SETTINGS } from '../../../infra/roles/gate-web-settings.ts';
import { freePort } from '../../../infra/setup/ports.ts';
import { ensureTemporalCli } from '../../../infra/setup/temporal.ts';
import { type Gate, type GateCaller, GateError } from '../../../infra/temporal/gate-contract.ts';
import type { Access, Actor, AuditLog } from '../../../services/audit/contract.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { certificateFor } from '../../helpers/certificate.ts';
import { startOidcProvider, type TestProvider } from '../../helpers/oidc-provider.ts';
import { WebClient } from '../../helpers/web-client.ts';

const API = '/api/v1/namespaces/default';
const KIM = 'kim@example.com';

let temporal: TestWorkflowEnvironment;
let provider: TestProvider;
let server: Http2SecureServer;
let agents: { http1: Agent; http2: Agent };
let [origin, ui] = ['', ''];
let handler: WebHandler;
let records: (Actor & Access)[];
let signals: AbortSignal[];
let isRevoked: boolean;

const gateSecret = randomBytes(32);
const gate: Gate = {
  secret: () => gateSecret,
  logIn: (apiKey, address) => gate.callerOfKey(apiKey === 'ID:a+b/c' ? 'ID' : '', address),
  async callerOfKey(accessKeyId, address) {
    if (accessKeyId !== 'ID' || isRevoked) throw new GateError(STATUS.Unauthenticated, 'The key is wrong.');
    return { name: `user/${KIM}`, stamp: { accessKeyId }, actor: { key: accessKeyId, address } } as GateCaller;
  },
  keyOfUser: async (name) => ([KIM, 'admin'].includes(name) ? 'ID' : undefined),
  async call(_, method, request, signal) {
    signals.push(signal);
    const { connection } = temporal;
    const service = method === 'ListSearchAttributes' ? connection.operatorService : connection.workflowService;
    const call = (): Promise<object> => Reflect.get(service, method[0]!.toLowerCase() + method.slice(1)).call(service, request);
    return await connection.withAbortSignal(signal, call).catch(({ code, details }) => Promise.reject(new GateError(code, details)));
  },
};

/** Puts a new gate at the same address. */
function restart(options: Partial<WebOptions> = {}, secret = gateSecret): void {
  const audit: AuditLog = { record: (_, actor, access) => records.push({ ...actor, ...access }) };
  handler = createWebHandler(
    { ...gate, secret: () => secret },
    { ui, cluster: 'local', settings: provider.settings, audit, log: silentLogger, ...options },
  );
}

beforeAll(async () => {
  const [{ path }, uiPort, certificate] = await Promise.all([ensureTemporalCli(), freePort(), certificateFor('127.0.0.1')]);
  temporal = await TestWorkflowEnvironment.createLocal({ server: { executable: { type: 'existing-path', path }, ui: true, uiPort } });
  server = createSecureServer({ ...certificate, allowHTTP1: true }, (request, response) => handler(request, response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  [origin, ui] = [`https://127.0.0.1:${(server.address() as AddressInfo).port}`, `http://127.0.0.1:${uiPort}`];
  const connect = { ca: certificate.cert };
  agents = { http1: new Agent({ connect, allowH2: false }), http2: new Agent({ connect, allowH2: true }) };
  provider = await startOidcProvider(origin);
  await vi.waitFor(() => fetch(ui), 60_000);
});
afterAll(async () => {
  server?.close();
  await Promise.all([agents?.http1.destroy(), agents?.http2.destroy(), provider?.stop(), temporal?.teardown()]);
});
beforeEach(() => {
  [records, signals, isRevoked] = [[], [], false];
  Object.assign(provider, { person: { email: KIM, email_verified: true }, isDown: false });
  restart();
});

const stranger = (agent = agents.http2): WebClient => new WebClient(origin, agent);
const statusOf = async (client: WebClient): Promise<number> => (await client.send(API)).status;
const post = (client: WebClient, path: string, body: object) => client.send(API + path, { method: 'POST', body: JSON.stringify(body) });

async function member(agent = agents.http2): Promise<WebClient> {
  const client = stranger(agent);
  await client.logIn('ID:a+b/c');
  return client;
}

const payload = (value: unknown) => ({
  metadata: { encoding: btoa('json/plain') },
  data: Buffer.from(JSON.stringify(value)).toString('base64'),
});
const start = (input: unknown) => ({
  workflowType: { name: 'idle' },
  taskQueue: { name: 'q' },
  input: { payloads: [payload(input)] },
  searchAttributes: null,
});

test('a runbook opens without a login, and no other page does', async () => {
  restart({ pages: {} as PagesHost });
  const runbook = await stranger().send('/pages/manual/dashboards/runbooks/postgres-without-primary.md');
  expect(runbook.status).toBe(200);
  expect(runbook.text).toContain('<h1>PostgresWithoutPrimary</h1>');
  expect((await stranger().send('/pages/style.css')).status).toBe(200);
  for (const path of ['/pages/overview', '/pages/data?section=tables']) expect((await stranger().send(path)).status, path).toBe(303);
});

describe('the API', () => {
  /** Polls, because lists follow a change after a moment. The UI doesn't read the `details` of errors. */
  async function expectSame(client: WebClient, path: string, status = 200): Promise<void> {
    const compare = async (): Promise<boolean> => {
      const [ours, theirs] = await Promise.all([client.send(path), fetch(ui + path)]);
      expect([ours.status, theirs.status], path).toEqual([status, status]);
      expect(JSON.parse(ours.text), path).toEqual({ ...((await theirs.json()) as object), details: undefined });
      return true;
    };
    await expect.poll(compare, { timeout: 10_000 }).toBe(true);
  }

  test("answers as Temporal's UI server does, for any workflow id and input", async () => {
    const client = await member();
    // No percent signs, because the UI server decodes some paths twice.
    const ids = fc.string({ unit: fc.constantFrom(...'a/?#&+ ."飞', '/history') });
    for (const [i, [suffix, input]] of fc.sample(fc.tuple(ids, fc.jsonValue()), 8).entries()) {
      const path = `/workflows/${encodeURIComponent(`${i}${suffix}`)}`;
      const { runId } = JSON.parse((await post(client, path, start(input))).text);
      await post(client, `${path}/signal/go`, { input: { payloads: null }, workflow_execution: { runId } });
      await post(client, `${path}/cancel`, { workflowExecution: { workflowId: 'the path wins', runId } });
      await post(client, `${path}/terminate`, { reason: suffix, firstExecutionRunId: runId });
      const { events } = await temporal.client.workflow.getHandle(`${i}${suffix}`).fetchHistory();
      expect(String(events![0]!.workflowExecutionStartedEventAttributes!.input!.payloads![0]!.data)).toBe(JSON.stringify(input));
      expect(events).toHaveLength(5);
      for (const rest of ['?', '/history?waitNewEvent=true&', '/history-reverse?unknown=1&', '/history?historyEventFilterType=2&'])
        await expectSame(client, `${API}${path}${rest}execution.runId=${runId}`);
    }
    await expect.poll(async () => (await temporal.client.workflow.count()).count).toBe(8);
    const { nextPageToken } = JSON.parse((await client.send(`${API}/workflows?pageSize=3`)).text);
    await expectSame(client, `${API}/workflows?page_size=3&next_page_token=${encodeURIComponent(nextPageToken)}`);
  });

  test.each([
    ['/api/v1/cluster-info', 200],
    ['/api/v1/system-info', 200],
    ['/api/v1/namespaces', 200],
    [API, 200],
    [`${API}/search-attributes`, 200],
    [`${API}/workflows?query=&nextPageToken=`, 200],
    [`${API}/workflow-count?query=GROUP+BY+ExecutionStatus`, 200],
    [`${API}/task-queues/sales%2Fq?taskQueueType=1`, 200],
    [`${API}/workflows?query=nonsense`, 400],
    [`${API}/workflows/missing`, 404],
  ])("answers %s as Temporal's UI server does", async (path, status) => await expectSame(await member(), path, status));

  test('creates, changes, shows and deletes a schedule', async () => {
    const client = await member();
    const every = (interval: string) => ({
      schedule: {
        spec: { interval: [{ interval }] },
        policies: { overlapPolicy: 'BufferOne' },
        action: { startWorkflow: { ...start(1), workflowId: 's' } },
      },
    });
    for (const [rest, body] of [
      ['', { schedule_id: 's', ...every('86400s') }],
      ['/update', every('172800s')],
      ['/patch', { patch: { pause: 'why' } }],
    ] as const)
      expect(await post(client, `/schedules/s${rest}`, { ...body, request_id: crypto.randomUUID() })).toMatchObject({ status: 200 });
    const described = await temporal.client.schedule.getHandle('s').describe();
    expect(described).toMatchObject({
      spec: { intervals: [{ every: 172_800_000 }] },
      policies: { overlap: 'BUFFER_ONE' },
      state: { paused: true },
    });
    for (const path of ['schedules/s', 'schedules', 'schedule-count']) await expectSame(client, `${API}/${path}`);
    expect(await client.send(`${API}/schedules/s`, { method: 'DELETE' })).toMatchObject({ status: 200 });
  });

  test('refuses a malformed request without a call', async () => {
    const client = await member();
    for (const body of ['{', 'null', '[]', '{"unknown":1}', '{"workflowExecution":5}', `{"reason":"${'a'.repeat(5e6)}"}`])
      expect((await client.send(`${API}/workflows/a/cancel`, { method: 'POST', body })).status).toBe(400);
    for (const path of ['workflows/%E0', 'workflows?pageSize=x', 'workflows?query.a=1'])
      expect((await client.send(`${API}/${path}`)).status).toBe(400);
    expect((await client.send(`${API}/workflows/a/cancel`)).status).toBe(404);
    expect(signals).toEqual([]);
  });

  test.each(['http1', 'http2'] as const)('ends a long poll when a client of %s goes away', async (version) => {
    const client = await member(agents[version]);
    await post(client, `/workflows/${version}`, start(1));
    const leaving = new AbortController();
    client
      .send(`${API}/workflows/${version}/history?waitNewEvent=true&historyEventFilterType=2`, { signal: leaving.signal })
      .catch(() => {});
    await expect.poll(() => signals[1]?.aborted).toBe(false);
    leaving.abort();
    await expect.poll(() => signals[1]!.aborted, { timeout: 10_000 }).toBe(true);
  });

  test('of the UI server is out of reach, however the path is spelled', async () => {
    const cookie = [...(await member()).cookies][0]!.join('=');
    const pieces = fc.constantFrom('/', '/_app', '/render', '/..', '/%2e%2e', '%2f..', '\\', '/.', ';', `//${new URL(ui).host}`);
    const paths = fc.tuple(fc.array(pieces, { maxLength: 4 }), fc.constantFrom('/api', '/%61pi', '%2fapi', '/API'));
    for (const [before, api] of fc.sample(paths, 100)) {
      const path = `${before.join('')}${api}/v1/system-info`.replace(/^\/?/, '/');
      const { body } = await agents.http1.request({ origin, path, method: 'GET', headers: { cookie } });
      expect(await body.text(), path).not.toContain('serverVersion');
    }
  });
});

test('rendered Markdown keeps its sandbox, and a missing UI server is named', async () => {
  const client = await member();
  expect((await client.send('/render?content=a')).headers['content-security-policy']).toContain('sandbox');
  restart({ ui: `http://127.0.0.1:${await freePort()}` });
  expect(await client.send('/')).toMatchObject({ status: 503, text: expect.stringContaining('UI server does not answer') });
});

describe('a session', () => {
  test('starts with the right key, at the address that was asked for, and ends with a log-out', async () => {
    const client = stranger(agents.http1);
    const { location } = (await client.send('/namespaces/default/workflows/a%2Fb?x=1')).headers;
    expect(await client.logIn('ID:wrong', location)).toMatchObject({ status: 401, text: expect.stringContaining('The key is wrong.') });
    expect(await statusOf(client)).toBe(401);
    expect((await client.logIn(' ID:a+b/c\n', location)).text).toContain('data-target="/namespaces/default/workflows/a%2Fb?x=1"');
    expect(await statusOf(client)).toBe(200);
    await client.send('/auth/logout');
    expect(await statusOf(client)).toBe(401);
  });

  test('never starts at another origin', () => {
    const unit = fc.constantFrom('/', '\\', '/.', '/..', '\t', '@', 'other.test', 'https:', 'blob:', 'javascript:', origin);
    const staysHere = (returnUrl: string): boolean =>
      new URL(targetOf(new URL(`/login?${new URLSearchParams({ returnUrl })}`, origin)), origin).origin === origin;
    fc.assert(fc.property(fc.string({ unit, maxLength: 5 }), staysHere), { numRuns: 3_000, examples: [['/.//other.test']] });
  });

  test('holds at every gate of its cluster, until it expires or its key is revoked', async () => {
    const client = await member();
    restart({}, randomBytes(32));
    expect(await statusOf(client)).toBe(401);
    restart({ now: () => Date.now() + SESSION_TTL_MS });
    expect(await statusOf(client)).toBe(401);
    restart({ now: () => Date.now() + SESSION_TTL_MS / 2 });
    expect(await statusOf(client)).toBe(200);
    isRevoked = true;
    expect(await statusOf(client)).toBe(401);
    expect(records).toMatchObject([{ key: 'ID', refusal: 'The key is wrong.' }]);
  });

  test('is of no use to an app that gets its cookie, even with a token of its own', async () => {
    const [client, other] = [await member(), await member()];
    client.token = undefined;
    for (const path of ['/', '/login', '/auth/sso', '/auth/refresh']) await client.send(path);
    expect(await statusOf(client)).toBe(401);
    client.token = other.token;
    expect(await statusOf(client)).toBe(401);
    for (const [name, value] of other.cookies) other.cookies.set(name, value.slice(0, -4));
    expect(await statusOf(other)).toBe(401);
  });

  test.each<Record<string, string>>([{ origin: 'https://127.0.0.1:1' }, { origin: 'null' }, { 'sec-fetch-site': 'same-site' }])(
    'is not started, used or ended by a page with %j',
    async (headers) => {
      const client = await member();
      expect((await client.logIn('ID:a+b/c', '/login', headers)).status).toBe(403);
      for (const path of [API, '/auth/logout']) expect((await client.send(path, { headers })).status).toBe(403);
      expect(await statusOf(client)).toBe(200);
    },
  );
});

describe('OpenID Connect', () => {
  test.each([{}, { oidcClientId: 'public', oidcClientSecretFile: undefined }])(
    'logs a member in, across a restart: %j',
    async (changes) => {
      const settings = { ...provider.settings, ...changes };
      provider.person!.email = 'Kim@Example.com';
      restart({ settings });
      const client = stranger();
      const callback = await client.visitProvider('?returnUrl=/namespaces');
      restart({ settings });
      expect((await client.send(callback)).text).toContain('data-target="/namespaces"');
      expect(await statusOf(client)).toBe(200);
      expect(records).toEqual([{ key: 'ID', address: '127.0.0.1', action: 'login', resource: settings.oidcIssuer }]);
    },
  );

  test.each([
    [{ email: KIM, email_verified: false }, 'has not verified'],
    [{ email: KIM }, 'has not verified'],
    [{ email: '<b>@example.com', email_verified: true }, '&lt;b&gt;@example.com is not a member'],
    [{ email: '\u212aim@example.com', email_verified: true }, 'is not a member'],
    [{ email: 'admin', email_verified: true }, 'is not a member'],
    [{}, 'no e-mail address'],
    [undefined, 'access_denied'],
  ])('refuses %j, and records that', async (person, reason) => {
    provider.person = person;
    const client = stranger();
    expect((await client.send(await client.visitProvider())).text).toContain(reason);
    expect(await statusOf(client)).toBe(401);
    expect(records).toMatchObject([{ action: 'login', refusal: expect.any(String) }]);
  });

  test("refuses the provider's answer to another browser", async () => {
    const callback = new URL(await stranger().visitProvider());
    const client = stranger();
    expect((await client.send(callback.href)).text).toContain('began in another browser');
    const own = new URL(await client.visitProvider());
    expect((await client.send(callback.href)).text).toContain('state');
    own.searchParams.set('code', callback.searchParams.get('code')!);
    expect((await client.send(own.href)).text).toContain('invalid_grant');
    expect(await statusOf(client)).toBe(401);
  });

  test('leaves keys working while the provider is down, and recovers', async () => {
    provider.isDown = true;
    const client = stranger();
    expect(await client.send('/auth/oidc')).toMatchObject({ status: 503, text: expect.stringContaining('use your access key') });
    expect(await statusOf(await member())).toBe(200);
    provider.isDown = false;
    expect((await client.send(await client.visitProvider())).status).toBe(200);
  });

  test('refuses incomplete or unsafe settings at the start', () => {
    expect(() => restart({ settings: { oidcClientId: 'a' } })).toThrow('FEITIAN_OIDC_ISSUER');
    expect(() => restart({ settings: { ...provider.settings, oidcClientSecretFile: 'missing' } })).toThrow('full path');
    expect(WEB_SETTINGS.oidcIssuer.schema.safeParse('http://localhost.example.com').success).toBe(false);
  });
});
