/** An app that stores numbers in a bound database with standbys, and its rollouts. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cp, writeFile } from 'node:fs/promises';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { RolloutProgress } from '../../../services/dayu/contract.ts';
import { PORTS } from '../../../services/hosts/contract.ts';
import type { TestHost } from '../test-host.ts';
import { type Clients, REQUEST_TIMEOUT_MS } from './clients.ts';
import { Ledger, type Load } from './load.ts';

export const DATABASE = 'orders';
const VERSIONS = ['v1', 'v2'];
const LIBRARY = './postgres';
const SERVER = `import { createServer } from 'node:http';
import postgres from '${LIBRARY}/src/index.js';
const sql = postgres(process.env.DATABASE_URL, { max: 3, onnotice() {} });
const routes = {
  version: async () => process.env.FEITIAN_VERSION,
  create: () => sql\`create table if not exists numbers (id integer)\`,
  add: (id) => sql\`insert into numbers values (\${id})\`,
  list: async () => (await sql\`select id from numbers\`).map(({ id }) => id),
};
createServer(({ url }, response) => {
  const [, route, id] = url.split('/');
  routes[route || 'version'](id).then((answer) => response.end(JSON.stringify(answer)), (error) => response.writeHead(500).end(String(error)));
}).listen(process.env.PORT);`;

/** The hosts reach no registry, so the app contains its one library. */
async function pushVersions(host: TestHost): Promise<void> {
  const directory = join(host.dir, '../shop');
  await cp(new URL('../../../node_modules/postgres', import.meta.url), join(directory, LIBRARY), { recursive: true });
  const files = { 'server.mjs': SERVER, 'package.json': '{ "name": "shop" }', Procfile: 'web: node server.mjs' };
  for (const [name, content] of Object.entries(files)) await writeFile(join(directory, name), content);
  for (const _ of VERSIONS) await host.feitian('app', 'push', directory);
}

export async function appLoads(clients: Clients): Promise<Load[]> {
  const first = clients.present[0]!;
  const ledger = new Ledger();
  let rollouts = 0;
  let done = 0;
  let lastDone = 0;
  let current: Promise<void> | undefined;

  /** The router never repeats a POST. */
  async function post<T>({ address }: TestHost, path: string): Promise<T> {
    const target = { host: address, port: PORTS.router, servername: '', ca: clients.ca, headers: { host: 'shop.localhost' } };
    const sent = request({ ...target, path, method: 'POST', agent: false, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
    const [response] = await once(sent.on('error', () => {}).end(), 'response');
    if (response.statusCode !== 200) throw new Error(`${response.statusCode} ${await text(response)}`);
    return JSON.parse(await text(response));
  }

  /** A rollout may fail when it loses a node. The next one then has the same version. */
  async function rollOut(): Promise<void> {
    const version = VERSIONS[done % VERSIONS.length];
    const id = `shop-${++rollouts}`;
    const result = await clients.execute('dayuRollout', id, {
      application: 'shop',
      version,
      instances: { web: 2 },
      gate: { bakeMs: 2_000 },
    });
    if (result instanceof Error) throw new Error(`${id}: ${result.cause}`);
    done++;
    lastDone = rollouts;
  }

  const step = (): Promise<void> => (current ??= rollOut().finally(() => (current = undefined)));
  const verify = async (host: TestHost): Promise<number> => (await ledger.check(() => post(host, '/list'))).length;

  await Promise.all([first.feitian('rds', 'create', DATABASE, '--instances', '3'), pushVersions(first)]);
  await first.feitian('app', 'bind', 'shop', DATABASE);
  await step();
  await post(first, '/create');
  return [
    {
      name: 'app',
      kind: 'requests',
      pauseMs: 4_000,
      async step(host) {
        await ledger.write((id) => post(host, `/add/${id}`));
        await verify(host);
      },
      verify,
    },
    {
      name: 'rollouts',
      kind: 'workflows',
      step,
      async begin() {
        step().catch((error) => clients.note('rollouts', error));
        await clients.progress<RolloutProgress>(`shop-${rollouts}`, ({ wave, finishedAtMs }) => wave > 0 || finishedAtMs !== undefined);
      },
      probe: () => clients.progress(`shop-${rollouts}`, () => true),
      async verify(host) {
        if (lastDone < rollouts) await step();
        const versions = await Promise.all([1, 2, 3, 4].map(() => post(host, '/version')));
        assert.deepEqual(new Set(versions), new Set([VERSIONS[(done - 1) % VERSIONS.length]]));
        return done;
      },
    },
  ];
}
