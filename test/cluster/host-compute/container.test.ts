/** infra/Dockerfile as a compute host. Its containers use the network of a test host, on which nothing else runs. The tests follow each other. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { readHost } from '../../../infra/directory/host-file.ts';
import { idOfProgram } from '../../../infra/hosts/programs.ts';
import { readInstallation } from '../../../infra/hosts/upgrade/installation.ts';
import { eventually } from '../../helpers/eventually.ts';
import { fetchPrograms, reportOf } from '../../helpers/host-faults.ts';
import { TestHosts } from '../../helpers/hosts.ts';
import { lacks } from '../../helpers/requirements.ts';
import type { TestHost } from '../../helpers/test-host.ts';
import { ROOT } from '../../runner/paths.ts';
import { lacksPodman, Podman } from './podman.ts';
import { COMPUTE_FLAGS, CREATE_MS_MAX, lacksHosts, ON_POOL } from './pool.ts';

const IMAGE = 'localhost/feitian';
const WAIT_MS_MAX = 240_000;
/** Where slirp4netns answers. */
const DNS_ADDRESS = '10.0.2.3';

const shell = (script: string, more: object = {}): object => ({ run: { command: ['sh', '-c', script] }, ...ON_POOL, ...more });

describe.skipIf(lacksHosts() || lacksPodman() || lacks('slirp4netns'))('the image', { timeout: 600_000 }, () => {
  let podman: Podman;
  let hosts: TestHosts;
  let control: TestHost;
  /** The image's installation, which the control host runs too. */
  let installation: string;
  let namespace: string;
  let token: string;
  let hasFailed = false;

  beforeAll(async () => {
    podman = await Podman.create();
    await podman.addBase('localhost/base');
    const dockerfile = join(ROOT, 'infra/Dockerfile');
    await podman.call('build', '--network=host', '--build-arg=BASE=localhost/base', '--file', dockerfile, '--tag', IMAGE, ROOT);

    await fetchPrograms();
    hosts = await TestHosts.create(2);
    control = hosts.all[0]!;
    namespace = await networkNamespaceOf(hosts.all[1]!);
    installation = join(hosts.dir, 'node_modules/feitian');
    await mkdir(installation, { recursive: true });
    await podman.call('run', '--rm', ...asRoot(), `--volume=${installation}:/copy`, '--entrypoint=cp', IMAGE, '-a', '/feitian/.', '/copy');
    control.program = join(installation, 'infra/bin/feitian.mjs');
    await control.init('--no-monitoring');
    const { join: args } = JSON.parse(await control.feitian('token', '--compute', '--json'));
    token = args[args.indexOf('--token') + 1];
  }, CREATE_MS_MAX);
  afterEach(({ task }) => {
    hasFailed ||= task.result?.state === 'fail';
  });
  afterAll(async () => {
    await podman?.remove();
    await hosts?.remove({ keepsLogs: hasFailed });
  }, WAIT_MS_MAX);

  const asRoot = (): string[] => ['--user=root', `--network=ns:${namespace}`];

  function runHost(image: string, ...options: string[]): Promise<string> {
    const container = ['--name=box', '--hostname=box', `--dns=${DNS_ADDRESS}`, `--env=FEITIAN_JOIN_TOKEN=${token}`];
    const command = ['join', control.address, '--compute', '--foreground', '--dir', '/compute', ...COMPUTE_FLAGS];
    return podman.call('run', '--replace', '--stop-timeout=90', ...asRoot(), ...container, ...options, image, ...command);
  }

  async function submit(name: string, work: object): Promise<void> {
    const path = join(hosts.dir, `${name}.json`);
    await writeFile(path, JSON.stringify({ name, tasks: { work } }));
    await control.feitian('job', 'submit', path, '--id', name);
  }

  async function attemptsOf(job: string): Promise<{ node: string; state: string; startedAtMs: number; text: string }[]> {
    return JSON.parse(await control.feitian('job', 'logs', job, '--json'));
  }

  /** Rejects if the job fails. @returns its only attempt */
  async function finish(job: string) {
    await control.run(['job', 'logs', job, '--follow']);
    await control.feitian('job', 'status', job, '--check');
    const attempts = await attemptsOf(job);
    expect(attempts).toHaveLength(1);
    return attempts[0]!;
  }

  /** @returns the time from the start of a container to the first attempt of a job that has waited for it */
  async function timeStart(job: string, image: string): Promise<number> {
    await submit(job, shell('true'));
    await eventually(async () => expect(await control.feitian('fuxi', 'why', job)).toContain('pool'));
    const startMs = Date.now();
    await runHost(image, '--privileged', '--detach');
    const attempt = await finish(job);
    expect(attempt.node).toBe('box');
    return attempt.startedAtMs - startMs;
  }

  const computeHosts = async (): Promise<object[]> => (await reportOf(control)).computeHosts ?? [];
  const clusterRelease = (): string => idOfProgram(readHost(control.dir)!.program);

  it('runs a role as the user node, who owns the volumes', async () => {
    const address = 'tcp://127.0.0.1:20500';
    const role = ['run', 'nuwa', '--insecure', '--data=/data', '--nuwa-id=a', `--nuwa-members=a=${address}`, `--listen=${address}`];
    await podman.call('run', '--detach', '--name=role', '--network=none', '--volume=/data', IMAGE, ...role);
    await eventually(async () => expect(await podman.call('logs', 'role')).toContain('role.ready'));
    const script = 'whoami; stat --format "%U %a" /data /keys /issuer /backups | uniq; find /home/node -name main.js';
    // The last command would find a build that the container had to compile.
    expect(await podman.call('exec', 'role', 'sh', '-c', script)).toBe('node\nnode 700');
    await podman.call('stop', 'role');
    expect(await podman.call('wait', 'role')).toBe('0');
  });

  it('says what a host lacks without --privileged', async () => {
    await expect(runHost(IMAGE)).rejects.toThrow(/this host is not ready:\n- the firewall cannot be set up, because .*not permitted/);
    await expect(runHost(IMAGE, '--cap-add=NET_ADMIN')).rejects.toThrow('the sandbox has no namespaces');
    expect(await computeHosts()).toEqual([]);
  });

  it('takes a waiting task without copying or fetching a release', async () => {
    console.log(`a container with the cluster's release had work after ${await timeStart('first', IMAGE)} ms`);
    const copies = await podman.call('exec', 'box', 'find', '/compute/versions', '-mindepth', '1', '-maxdepth', '1', '-printf', '%y %f\n');
    expect(copies).toBe(`l ${clusterRelease()}`);
  });

  it('runs a command in the sandbox', async () => {
    const probes = [
      'whoami',
      'cat /compute/host.json',
      'printenv FEITIAN_JOIN_TOKEN || echo no token',
      'grep -s tini /proc/*/comm || echo no tini',
    ];
    await submit('command', shell(`exec >&2; ${probes.join('; ')}`));
    expect((await finish('command')).text).toBe('job\ncat: /compute/host.json: Permission denied\nno token\nno tini\n');
  });

  it('installs pyarrow, and runs a Python function in the sandbox', async () => {
    const uplink = spawn('slirp4netns', ['--configure', '--ready-fd=3', '--exit-fd=4', '--netns-type=path', namespace, 'tap0'], {
      stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'],
    });
    onTestFinished(() => void uplink.kill());
    await once(uplink.stdio[3]!, 'data');
    const source = `import os, pwd
def probe():
    try:
        open('/compute/host.json')
    except OSError as error:
        yield {'user': pwd.getpwuid(os.getuid()).pw_name, 'error': error.strerror}
`;
    await writeFile(join(hosts.dir, 'probe.py'), source);
    await submit('function', { run: { python: 'probe.py#probe' }, output: { path: '/probe', format: 'csv' }, ...ON_POOL });
    expect(await finish('function')).toMatchObject({ node: 'box' });
    expect(await control.feitian('fs', 'cat', '/probe/*')).toBe('user,error\njob,Permission denied\n');
  });

  it('lets a program save at "podman stop", leaves, and joins again at "podman start"', async () => {
    const script = `cd $FEITIAN_CHECKPOINT; if [ -e saved ]; then cat saved; exit; fi
      trap 'sleep 15; echo kept > new; mv new saved; exit' TERM; echo begun >&2; sleep 600 & wait`;
    await submit('save', shell(script, { grace: '30s', output: '/saved', retry: { maxAttempts: 1 } }));
    await eventually(async () => expect(await attemptsOf('save')).toMatchObject([{ text: 'begun\n' }]));
    await podman.call('stop', 'box');
    expect(await podman.call('wait', 'box')).toBe('0');
    expect(await computeHosts()).toEqual([]);

    await podman.call('start', 'box');
    await eventually(async () => expect(await control.feitian('fs', 'cat', '/saved/*')).toBe('kept\n'), WAIT_MS_MAX);
    await podman.call('stop', 'box');
  });

  it("fetches the cluster's release if it has another", async () => {
    await writeFile(join(installation, 'docs/other.md'), '');
    const { id } = readInstallation(installation);
    expect(id).not.toBe(clusterRelease());
    const context = join(podman.dir, 'other');
    await mkdir(context);
    const change = `RUN touch /feitian/docs/other.md && mv /compute/versions/* /compute/versions/${id}`;
    await writeFile(join(context, 'Dockerfile'), `FROM ${IMAGE}\nUSER root\n${change}\n`);
    await podman.call('build', '--network=host', '--tag', `${IMAGE}:other`, context);

    console.log(`a container with another release had work after ${await timeStart('other', `${IMAGE}:other`)} ms`);
    const { program } = JSON.parse(await podman.call('exec', 'box', 'cat', '/compute/host.json'));
    expect(idOfProgram(program)).toBe(clusterRelease());
    await podman.call('stop', 'box');
  });

  it('runs from the example for Kubernetes, and offers what the pod requests', async () => {
    const example = await readFile(join(ROOT, 'infra/examples/compute-pool.yaml'), 'utf8');
    const deployment = example
      .replace('replicas: 3', 'replicas: 1')
      .replace('registry.example.com/feitian:0.6.0', IMAGE)
      .replace('join, 10.0.0.1', `join, ${control.address}`);
    await podman.addSecret('feitian-compute', { token: btoa(token) });
    await podman.play(deployment, namespace);

    await submit('pod', shell('true', { labels: { pool: 'kubernetes' } }));
    const { node } = await finish('pod');
    const nodes = JSON.parse(await control.feitian('fuxi', 'nodes', '--json'));
    expect(nodes).toContainEqual(expect.objectContaining({ id: node, cpu: 4, memoryMiB: 8_192 }));
    await podman.call('pod', 'stop', '--all', '--time=90');
    expect(await computeHosts()).toEqual([]);
  });
});

/** @returns its path, which is valid until the host loses power */
async function networkNamespaceOf(host: TestHost): Promise<string> {
  const { child } = host.spawn(['sh', '-c', 'echo; exec sleep infinity']);
  await once(child.stdout, 'data');
  return `/proc/${child.pid}/ns/net`;
}
