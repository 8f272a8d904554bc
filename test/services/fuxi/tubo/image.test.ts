import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { archiveOf } from '../../../helpers/archive-of.ts';
import { lacksRoot } from '../../../helpers/requirements.ts';
import { makeSmallImage } from '../../../helpers/small-image.ts';
import { failureOf, type NodeUnderTest, okay, startNodeUnderTest } from '../runner/node-under-test.ts';

const sh = (script: string) => ({ command: ['sh', '-c', script] });
const IMAGE = 'pangu://test/images/small.tar';

describe.skipIf(lacksRoot())('in an image', () => {
  let node: NodeUnderTest;
  let directory: string;
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'feitian-test-image-'));
    const root = join(directory, 'layer.tar');
    await makeSmallImage(root, join(directory, 'root'));
    const config = { config: { Env: ['PATH=/opt/image/bin', 'LD_PRELOAD=', "TEXT=it's $HOME; a"] } };
    const image = archiveOf(
      { path: 'manifest.json', content: JSON.stringify([{ Config: 'config.json', Layers: ['layer.tar'] }]) },
      { path: 'config.json', content: JSON.stringify(config) },
      { path: 'layer.tar', content: await readFile(root) },
    );
    node = await startNodeUnderTest({ useSandbox: true });
    await node.pangu.writeFile('/images/small.tar', image, { parents: true });
    await node.pangu.writeFile(
      '/images/package.tar',
      archiveOf({ path: 'greet.sh', mode: 0o755, content: '#!/opt/image/bin/sh\necho "hello $1"\n' }),
    );
  });
  afterAll(async () => {
    await node?.stop();
    await rm(directory, { recursive: true, force: true });
  });

  async function printed(command: string[], more: { package?: string; network?: false } = {}): Promise<string> {
    const job = await node.job();
    const output = { kind: 'files', directory: await job.directory('out') } as const;
    okay(await job.run({ task: 'out', program: { command }, image: IMAGE, output, ...more }));
    return String(await node.pangu.readFile(`${output.directory}/00000.1`)).trim();
  }

  test('a command has its programs, its variables, and those of the attempt', async () => {
    expect((await printed(['ls', '/'])).split('\n')).toEqual(expect.arrayContaining(['dev', 'feitian', 'opt', 'proc', 'tmp']));
    expect(await printed(['sh', '-c', 'id -u; ls /; ls -d /proc/[0-9]*'])).toMatch(/^6\d{4}\n(?!.*home)/);
    const variables = (await printed(['env'])).split('\n');
    const expected = ['PATH=/opt/image/bin', "TEXT=it's $HOME; a", 'TMPDIR=/tmp', 'FEITIAN_TASK=out', 'FEITIAN_PROGRAMS_DIR=/feitian/work'];
    expect(variables).toEqual(expect.arrayContaining(expected));
  });

  test('a command finds the files of its package, and reads its input', async () => {
    expect(await printed(['greet.sh', 'you'], { package: 'pangu://test/images/package.tar' })).toBe('hello you');
    const job = await node.job();
    await node.pangu.writeFile('/in/words', 'some\nwords\n', { parents: true });
    const { size } = await node.pangu.stat('/in/words');
    const splits = await job.splits({ files: ['/in/words'], instances: [[[0, 0, size]]] });
    const output = { kind: 'files', directory: await job.directory('read') } as const;
    const input = { kind: 'files', splits, format: { kind: 'lines' } } as const;
    okay(await job.run({ task: 'read', program: { command: ['only-in-image'] }, image: IMAGE, input, output }));
    expect(String(await node.pangu.readFile(`${output.directory}/00000.1`))).toBe('some\nwords\n');
  });

  test('a command can write to its directory and to /tmp, but neither change the image nor see the files of the node', async () => {
    const script = `echo a > here; echo b > /tmp/there; cat here /tmp/there
      (echo x > /opt/image/bin/cat) 2>&1 || (echo x > /new) 2>&1 || ls /feitian/node 2>&1 || cat /etc/shadow 2>&1 || cat /dev/null`;
    expect(await printed(['sh', '-c', script])).toMatch(/^a\nb\n.*Read-only.*\n.*Read-only.*\n.*Permission denied\n.*No such file/);
  });

  test('it is unpacked once, and only root can enter it from outside', async () => {
    expect(await readdir(join(node.dataDir, 'packages'))).toEqual(expect.arrayContaining([expect.stringMatching(/^\w{32}\.image$/)]));
    const job = await node.job();
    const listed = await job.run({ task: 'out', program: sh(`ls ${node.dataDir}/packages`) });
    expect(failureOf(listed).message).toContain('Permission denied');
  });

  test('exit codes, missing programs and missing images are told', async () => {
    const job = await node.job();
    const run = async (command: string[], image = IMAGE) => failureOf(await job.run({ task: 'a', program: { command }, image }));
    expect(await run(['sh', '-c', 'echo why >&2; exit 3'])).toMatchObject({ message: 'exit code 3: why' });
    expect(await run(['awk'])).toMatchObject({
      code: 'ProgramNotFound',
      message: expect.stringContaining('no command "awk" in the image'),
    });
    expect(await run(['sh'], 'pangu://test/images/none.tar')).toMatchObject({ code: 'ProgramNotFound' });
    expect((await run(['sh'], 'pangu://test/images')).message).toContain('is a directory, not a tar file');
  });

  test('a command without the network has not even a loopback that is up', async () => {
    const script = 'cat /proc/net/dev /proc/net/route';
    const job = await node.job();
    const output = { kind: 'files', directory: await job.directory('net') } as const;
    okay(await job.run({ task: 'net', program: sh(script), network: false, output }));
    const devices = String(await node.pangu.readFile(`${output.directory}/00000.1`));
    expect(devices.match(/^ *(\w+):/gm)).toEqual(['    lo:']);
    expect(await printed(['sh', '-c', script], { network: false })).toContain('lo:');
  });
});

test('without a sandbox, an image and a task without the network are refused with the reason', async () => {
  const node = await startNodeUnderTest();
  const job = await node.job();
  const missing =
    'of a task needs a node with a sandbox, and this node has none: start "feitian up" or its Tubo with --sandbox, as root on Linux';
  expect(failureOf(await job.run({ task: 'a', program: sh('true'), image: IMAGE })).message).toBe(`"image" ${missing}`);
  expect(failureOf(await job.run({ task: 'b', program: sh('true'), network: false, taskRunId: 'b' })).message).toBe(
    `"network": false ${missing}`,
  );
  await node.stop();
});
