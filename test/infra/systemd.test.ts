import { spawnSync } from 'node:child_process';
import { mkdtemp, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { lacks } from '../helpers/requirements.ts';
import { feitian } from './feitian.ts';

let root: string;
beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'feitian-units-'));
});
afterAll(() => rm(root, { recursive: true }));

const SETTINGS = {
  FEITIAN_NUWA: '10.77.0.1:20500',
  TEMPORAL_ADDRESS: '10.77.0.1:7233',
  FEITIAN_DATABASE_URL: 'postgres://u:se"cr$et@db/f',
  AWS_SECRET: 'other',
};
const ODD = '/srv/100% "fei" $tian';

test('a unit has the flags and variables in a file that only root reads, and systemd takes it', async () => {
  const node = ['run', 'pangu-chunk', 'tubo', '--node', 'm1', '--data', ODD, '--insecure', '--disk', '/mnt/a', '--disk', '/mnt/b'];
  expect(await feitian([...node, '--systemd', '--install', root], SETTINGS)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('enable --now feitian-tubo'),
  });
  expect(await feitian(['up', '--dir', ODD, '--together', '--nodes', '2', '--systemd', 'alice', '--install', root])).toMatchObject({
    code: 0,
  });

  const settings = join(root, 'etc/feitian/feitian-tubo.env');
  expect((await stat(settings)).mode & 0o777).toBe(0o600);
  const lines = (await readFile(settings, 'utf8')).split('\n');
  expect(lines).toEqual(
    expect.arrayContaining([
      'FEITIAN_DISKS="/mnt/a,/mnt/b"',
      'FEITIAN_INSECURE="on"',
      'FEITIAN_DATABASE_URL="postgres://u:se\\"cr\\$et@db/f"',
    ]),
  );
  expect(lines.join()).not.toContain('AWS_SECRET');
  const units = ['tubo', 'cluster-local'].map((name) => join(root, `etc/systemd/system/feitian-${name}.service`));
  const [tubo, cluster] = await Promise.all(units.map((path) => readFile(path, 'utf8')));
  expect(tubo).not.toContain('postgres://');
  // `npm run test:all -- guests/cgroups` tries these on a real cgroup v2.
  expect(tubo).toMatch(/^Delegate=yes$.*^ExecStopPost=.*echo -cpu -memory -pids/ms);
  expect(cluster).toContain(' up --nodes 2 --together --dir "/srv/100%% \\"fei\\" $$tian"\n');
  if (!lacks('systemd-analyze'))
    expect(spawnSync('systemd-analyze', ['verify', ...units], { encoding: 'utf8' })).toMatchObject({
      status: 0,
      stderr: expect.not.stringContaining('feitian-'),
    });
});

test('no unit is made of settings with which the process would not start', async () => {
  expect(await feitian(['run', 'tubo', '--data', root, '--insecure', '--systemd'], SETTINGS)).toMatchObject({
    stdout: '',
    stderr: expect.stringContaining('FEITIAN_NODE'),
  });
  expect(await feitian(['up', '--dir', '/srv/a\nExecStartPre=/bin/false', '--systemd'])).toMatchObject({ code: 1, stdout: '' });
  const early = await feitian(
    ['run', 'router', '--data', root, '--identity', '/no/key', '--trust', '/no/trust', '--systemd', 'no-such-user'],
    SETTINGS,
  );
  expect(early.stderr).toMatch(/no user no-such-user.*\/no\/key does not exist/s);
  expect(await feitian(['up', '--install'])).toMatchObject({ code: 2, stderr: expect.stringContaining('--install needs --systemd') });
});

const tubo = (): string[] => ['run', 'tubo', '--node', 'm1', '--data', root, '--insecure', '--systemd'];

test.each([
  [['--sandbox', '--host=box'], {}],
  [[], { FEITIAN_SANDBOX: 'on', FEITIAN_HOST: 'box' }],
  [[], { FEITIAN_SANDBOX: 'on', FEITIAN_HOST: 'box', FEITIAN_FENCE: 'on', FEITIAN_MACHINE: 'box' }],
])('%j %j: a unit keeps the sandbox and the host', async (flags, variables) => {
  const { stdout } = await feitian([...tubo(), ...flags], { ...SETTINGS, ...variables });
  expect(stdout.split('\n')).toEqual(expect.arrayContaining(['FEITIAN_SANDBOX="on"', 'FEITIAN_HOST="box"']));
});

test('a role with the variables of an earlier unit does not start without them', async () => {
  const { code, stderr } = await feitian(tubo(), { ...SETTINGS, FEITIAN_FENCE: 'on', FEITIAN_MACHINE: 'box' });
  expect(code).not.toBe(0);
  expect(stderr).toMatch(/set FEITIAN_SANDBOX instead.*set FEITIAN_HOST instead/s);
});

test('the unit of a local cluster keeps the sandbox', async () => {
  expect((await feitian(['up', '--sandbox', '--dir', root, '--systemd'])).stdout).toContain(' up --sandbox --dir ');
});
