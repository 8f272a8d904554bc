import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { installationPaths, sandboxProblem } from '../../../services/sandbox/client.ts';
import { OUTSIDE_PASSWORD, type OutsideDatabase, startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { lacks } from '../../helpers/requirements.ts';
import { textsToSearch } from '../../helpers/secrets.ts';
import { type Member, openSecureCluster, type SecureCluster } from '../../helpers/secure-cluster.ts';
import { query } from '../../helpers/short-jobs.ts';
import { COMMAND, type Ended } from '../../infra/feitian.ts';
import { lacksFirewall } from '../../services/sandbox/connect-as.ts';

const canSandbox = (await sandboxProblem(installationPaths())) === undefined;

let test: SecureCluster;
let open: OutsideDatabase;
let closed: OutsideDatabase;
beforeAll(async () => {
  [open, closed] = await Promise.all([startOutsideDatabase('postgres'), startOutsideDatabase('postgres')]);
  for (const server of [open, closed]) await server.query('create table orders as select 4711 as id, now() as updated_at');
  vi.stubEnv('FEITIAN_CLOSED_ADDRESSES', new URL(closed.url).host);
  test = await openSecureCluster().finally(vi.unstubAllEnvs);
});
afterAll(() => Promise.all([test?.stop(), open?.stop(), closed?.stop()]));

function set({ variables }: Member, input: string, ...args: string[]): Pick<Ended, 'code' | 'stderr'> {
  const env = { ...process.env, ...variables, FEITIAN_DIR: test.dir };
  const { status, stderr } = spawnSync(process.execPath, [COMMAND, 'connection', 'set', ...args], { input, env, encoding: 'utf8' });
  return { code: status, stderr };
}

async function submit(member: Member, tasks: object): Promise<Ended> {
  const file = join(test.dir, 'copy.json');
  await writeFile(file, JSON.stringify({ name: 'copy', tasks }));
  return member.feitian('job', 'submit', file, '--wait');
}

const copy = (member: Member, input: object, output: object): Promise<Ended> =>
  submit(member, { copy: query('from input', { input, output, retry: { maxAttempts: 1 } }) });

const expectSuccess = ({ code, stderr }: Pick<Ended, 'code' | 'stderr'>): void => expect(code, stderr).toBe(0);
const failure = (reason: RegExp): object => ({ code: 1, stderr: expect.stringMatching(reason) });

it("merges from a team's connection, which another team can't use", async () => {
  const { ann, bob } = test;
  const input = { connection: 'shop', table: 'orders', since: 'updated_at' };
  expectSuccess(set(ann, open.url, 'shop'));
  expectSuccess(await copy(ann, input, { table: 'sales.orders', key: ['id'] }));
  await open.query('update orders set updated_at = now(); insert into orders values (1, now())');
  expectSuccess(await copy(ann, input, { table: 'sales.orders', key: ['id'] }));
  expect((await ann.feitian('sql', '-e', 'select sum(id)::text from sales.orders')).stdout).toContain('4712');
  expect(await copy(bob, input, { table: 'ads.orders', key: ['id'] })).toMatchObject(failure(/connection set shop/));
  expect(set(bob, open.url, 'shop', '--group', 'sales')).toMatchObject(failure(/PermissionDenied/));
});

it("mirrors into the team's own schema, and into no other", async () => {
  const { ann, bob } = test;
  await open.query("create table stock as select 'pears' as item");
  const mirror = (member: Member, schema: string, more: object = {}) =>
    submit(member, { copy: { input: { connection: 'shop', tables: 'stock' }, output: { schema } }, ...more });
  const read = (table: string) => ({ read: query(`from ${table}`, { output: { table: 'sales.seen' } }) });
  expectSuccess(await mirror(ann, 'sales', read('sales.stock')));
  await open.query("update stock set item = 'plums'");
  expectSuccess(await mirror(ann, 'sales', read('sales.stock')));
  expect((await ann.feitian('sql', '-e', 'from sales.seen')).stdout).toContain('plums');
  expect(await mirror(ann, 'ads')).toMatchObject(failure(/PermissionDenied/));
  expect(await mirror(bob, 'ads')).toMatchObject(failure(/connection set shop/));

  expectSuccess(set(bob, open.url, 'shop'));
  expect(await mirror(bob, 'sales')).toMatchObject(failure(/PermissionDenied/));
  expect(await mirror(bob, 'ads', { read: query('from sales.stock', { output: { table: 'ads.seen' } }) })).toMatchObject(
    failure(/PermissionDenied/),
  );
});

it.skipIf(lacksFirewall() || lacks('a checkout that all users may read', canSandbox))(
  'reaches no server that the firewall closes',
  async () => {
    const { ann } = test;
    const [refused, behind] = [failure(/ECONNREFUSED/), { connection: 'behind', table: 'orders' }];
    expect(set(ann, closed.url, 'behind')).toMatchObject(refused);
    expectSuccess(set(ann, closed.url, 'behind', '--no-check'));
    expect(await copy(ann, behind, { table: 'sales.behind' })).toMatchObject(refused);
    expect(await copy(ann, { table: 'sales.orders' }, behind)).toMatchObject(refused);
    expect(await closed.query('select id from orders')).toEqual([{ id: 4711 }]);
  },
);

it("writes and reads a team's database of RDS by its name", async () => {
  const { ann, bob } = test;
  const table = { connection: 'reports', table: 'orders' };
  expectSuccess(await ann.feitian('rds', 'create', 'reports', '--instances', '1'));
  expect(set(bob, '', 'reports', '--database', 'reports')).toMatchObject(failure(/PermissionDenied/));
  expectSuccess(set(ann, '', 'reports', '--database', 'reports'));
  expectSuccess(await copy(ann, { connection: 'shop', table: 'orders' }, table));
  expectSuccess(await copy(ann, { ...table, since: 'updated_at' }, { table: 'sales.back', key: ['id'] }));
  expect((await ann.feitian('sql', '-e', 'select sum(id)::text from sales.back')).stdout).toContain('4712');
});

it('has the password in no history, log or metric', async () => {
  expect((await textsToSearch(test)).filter(({ text }) => text.includes(OUTSIDE_PASSWORD)).map(({ where }) => where)).toEqual([]);
});
