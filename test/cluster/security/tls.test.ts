/** The life of a secure cluster. Each test goes on from the one before. */
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { attachCluster } from '../../../infra/cluster/launch.ts';
import { runProgram } from '../../../services/base/run-program.ts';
import { openAuthority } from '../../../services/zhongkui/certificates/authority.ts';
import { authorityFiles } from '../../../services/zhongkui/client.ts';
import { anotherVersion } from '../../helpers/another-version.ts';
import { eventually } from '../../helpers/eventually.ts';
import { feitian } from '../../infra/feitian.ts';

vi.setConfig({ testTimeout: 300_000 });

const root = mkdtempSync('/var/tmp/feitian-test-');
chmodSync(root, 0o711);
const at = (...names: string[]): string => join(root, ...names);
const UP = ['up', '--together', '--nuwa-servers', '1', '--nodes', '2', '--cpu-per-node', '4', '--no-monitoring'];
let dir = at('plain');
let variables: Record<string, string> = {};
let url = '';
let cleanUp: (() => Promise<void>) | undefined;

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await feitian(args, { FEITIAN_DIR: dir, ...variables });
  if (code !== 0) throw new Error(`${args.join(' ')}: ${stdout}${stderr}`);
  return stdout;
}
const json = async (...args: string[]) => JSON.parse(await run(...args, '--json'));
const client = async (program: string, ...args: string[]): Promise<string> =>
  (await runProgram(program, args, { env: { PATH: process.env.PATH, ...variables }, timeoutMs: 60_000 })).stdout.trim();
const psql = (address: string, sql: string): Promise<string> => client('psql', address, '-Atc', sql);
const askApp = async (caFile: string): Promise<string> =>
  client('curl', '-sS', '--cacert', caFile, `https://web.localhost:${(await attachCluster(dir)).info.router!.http.split(':')[1]}`);

afterAll(async () => {
  for (const name of ['plain', 'secure', 'copy']) await feitian(['down', '--delete-data', '--dir', at(name)]);
  await cleanUp?.();
  rmSync(root, { recursive: true, force: true });
});

test('a plain cluster becomes secure through its backup', async () => {
  await run(...UP);
  await run('oss', 'mb', 'photos');
  await run('backup', at('first'));
  await expect(run(...UP, '--secure')).rejects.toThrow('restore --secure');
  await run('down');
  await expect(run(...UP, '--secure')).rejects.toThrow('restore --secure');
  dir = at('secure');
  await run('restore', at('first'), '--secure');
  expect(await json(...UP)).toMatchObject({ secure: true });
  ({ variables } = await json('key', 'admin'));
  expect(await client('aws', 's3', 'ls')).toContain('photos');
  await run('archive', 'start', at('second'));
});

test('a database requires TLS of its clients and standbys, and can store the tables of OTS', async () => {
  const made = await json('rds', 'create', 'shop', '--instances', '2');
  url = made.url;
  await psql(url, 'create table items as select 7 as id');
  await eventually(async () => expect(await psql(made.readUrl, 'table items')).toBe('7'));
  await expect(psql(url.replace('verify-full', 'disable'), 'select')).rejects.toThrow('no encryption');
  const replication = 'select ssl from pg_stat_replication join pg_stat_ssl using (pid)';
  expect(await run('rds', 'psql', 'shop', '--user', 'postgres', '-Atc', replication)).toBe('t\n');
  await run('ots', 'use', '--database', 'shop');
  await run('ots', 'create', 'carts', '--key', 'id');
});

test('an app and a job verify their bindings', async () => {
  const script = 'curl -sSo /dev/null "$AWS_ENDPOINT_URL_S3" && psql "$DATABASE_URL" -Atc "table items"';
  mkdirSync(at('web'));
  writeFileSync(at('web', 'Procfile'), 'web: node server.js\n');
  const answer = `require('child_process').exec('${script}', (_, out, error) => response.end(out + error))`;
  writeFileSync(at('web', 'server.js'), `require('http').createServer((_, response) => ${answer}).listen(process.env.PORT);`);
  expect(await run('app', 'push', at('web'))).toContain('https://web.localhost');
  await run('app', 'bind', 'web', 'shop');
  await run('app', 'bind', 'web', 'photos', '--bucket');
  expect(await askApp(join(dir, 'ca.pem'))).toBe('7');
  const read = { run: { command: ['sh', '-c', script] }, instances: 1, bind: { database: 'shop', bucket: 'photos' } };
  writeFileSync(at('job.json'), JSON.stringify({ name: 'bound', tasks: { read } }));
  await run('job', 'submit', at('job.json'), '--wait');
});

test('a new launcher takes over, and all servers and their clients follow a rotation of the authority', async () => {
  const directory = authorityFiles(join(dir, 'zhongkui')).authority;
  writeFileSync(at('new.pem'), (await (await openAuthority({ directory })).rotate()).certificate);
  // Skips the day for which a new root is only announced, and in which the host renews its certificate.
  const authority = JSON.parse(readFileSync(join(directory, 'authority.json'), 'utf8'));
  authority.roots.at(-1).signsFromMs = Date.now();
  writeFileSync(join(directory, 'authority.json'), JSON.stringify(authority));
  const cluster = await attachCluster(dir);
  const pidsOf = ({ processes }: typeof cluster.info): number[] => processes.map(({ pid }) => pid).sort();
  process.kill((await cluster.status()).launcherPid, 'SIGKILL');
  rmSync(cluster.info.tls!.certificateFile);
  expect(pidsOf(await json('up'))).toEqual(pidsOf(cluster.info));

  await eventually(() => psql(`${url}&sslrootcert=${at('new.pem')}`, 'table items'));
  await eventually(() => psql(`sslrootcert=${at('new.pem')}`, 'select 1'));
  await eventually(async () => expect(await askApp(at('new.pem'))).toBe('7'));
  await expect(psql(`${cluster.info.postgres.url}&sslrootcert=${at('new.pem')}`, 'select')).rejects.toThrow('password authentication');
  // Both make the roles connect again.
  await cluster.awaitRestart('postgres', undefined, (await cluster.kill('postgres')).pid!);
  await run('rds', 'switchover', 'shop');
  await eventually(async () => expect(await run('ots', 'ls')).toContain('carts'));
  await eventually(async () => expect(await json('rds', 'status', 'shop')).toMatchObject({ state: 'ready' }));
  expect(await client('aws', 's3', 'ls')).toContain('photos');
});

test('another version takes it over', async () => {
  const other = await anotherVersion('99.0.0');
  cleanUp = other.remove;
  const { code, stdout, stderr } = await other.feitian('upgrade', '--dir', dir);
  expect(code, stdout + stderr).toBe(0);
  expect(await client('aws', 's3', 'ls')).toContain('photos');
});

test('a file for users names the gate, and no password', async () => {
  const { nuwa, admin, temporal, oss } = (await attachCluster(dir)).info;
  const env = {
    FEITIAN_DIR: at('user'),
    FEITIAN_NUWA: nuwa.kuafu.join(),
    FEITIAN_TLS_CERTIFICATE: join(dir, 'machine', 'client.pem'),
    FEITIAN_TLS_KEY: join(dir, 'machine', 'client.pem'),
    FEITIAN_DATABASE_URL: 'postgres://me:hidden@db.invalid/feitian',
    TEMPORAL_ADDRESS: 'temporal.invalid:7233',
  };
  await feitian(['cluster-file', '--key', admin.keyFile, '--gate', temporal.address, '--ca', temporal.ca!], env);
  expect((await attachCluster(at('user'))).info).toMatchObject({ oss, postgres: { url: 'postgres://me@db.invalid/feitian' } });
  await run('job', 'list', '--dir', at('user'));
});

test("it stays secure at a plain start in a client's shell, and in its backup and archive", async () => {
  await run('backup', at('second'));
  await run('down');
  expect(await json(...UP)).toMatchObject({ secure: true });
  await eventually(() => psql(url, 'table items'));
  await run('down');
  [dir, variables] = [at('copy'), {}];
  await run('backup', at('second'), '--verify');
  await run('restore', at('second'), '--to', 'latest');
  expect(await json(...UP)).toMatchObject({ secure: true });
  expect(await run('oss', 'ls')).toContain('photos');
});
