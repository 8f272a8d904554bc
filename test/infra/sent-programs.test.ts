import { appendFile, mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Client } from '@temporalio/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { packPrograms, sendArchives } from '../../infra/cli/fuxi/local-programs.ts';
import { cleanSentPrograms } from '../../infra/worker/background/clean-sent-programs.ts';
import { silentLogger } from '../../services/base/log.ts';
import { SENT_PROGRAMS_DIRECTORY } from '../../services/fuxi/contract.ts';
import { contentPath } from '../../services/fuxi/project-contract.ts';
import { Packages } from '../../services/fuxi/tubo/packages.ts';
import { type PanguCluster, startPanguCluster } from '../helpers/pangu-cluster.ts';
import { type Files, writeFiles } from '../services/libraries/tiny-packages.ts';

let cluster: PanguCluster;
beforeAll(async () => void (cluster = await startPanguCluster()));
afterAll(() => cluster?.stop());

test.each(['', '/teams/sales'])(
  'programs that were sent to %j are kept while a schedule or a job as old as they are has them, and removed afterwards',
  async (home) => {
    const { pangu } = cluster;
    const path = `${home}${SENT_PROGRAMS_DIRECTORY}/digest.tgz`;
    if (home) await pangu.writeFile('/teams/notes.txt', 'no team', { parents: true });
    const clean = async (before: Date, oldJobs: number, scheduled = ''): Promise<boolean> => {
      const schedule = {
        list: () => [{ scheduleId: 'job-report' }],
        getHandle: () => ({ describe: async () => ({ action: { args: [{ programs: scheduled }] } }) }),
      };
      const client = { workflow: { count: async () => ({ count: oldJobs }) }, schedule } as unknown as Client;
      await cleanSentPrograms({ pangu, client, log: silentLogger, before });
      return pangu.stat(path).then(
        () => true,
        () => false,
      );
    };
    const [earlier, later] = [new Date(Date.now() - 60_000), new Date(Date.now() + 60_000)];
    expect(await clean(later, 0)).toBe(false); // nothing was sent yet

    await sendArchives(pangu, [{ path, archive: Buffer.from('programs'), names: [] }]);
    const { modifiedAtMs } = await pangu.stat(path);
    await sendArchives(pangu, [{ path, archive: Buffer.from('programs'), names: [] }]);
    expect((await pangu.stat(path)).modifiedAtMs).toBe(modifiedAtMs); // written once a day at most
    expect((await pangu.readFile(path)).toString()).toBe('programs');

    const image = `${SENT_PROGRAMS_DIRECTORY}/digest.tar`;
    const file = fileURLToPath(import.meta.url);
    for (const _ of [1, 2]) await sendArchives(pangu, [], [{ path: image, file }]);
    expect(await pangu.readFile(image)).toEqual(await readFile(file));

    expect(await clean(earlier, 0)).toBe(true);
    expect(await clean(later, 1)).toBe(true);
    expect(await clean(later, 0, `pangu://local${path}`)).toBe(true);
    expect(await clean(later, 0)).toBe(false);
  },
);

describe('a project', () => {
  let root: string;
  beforeAll(async () => void (root = await mkdtemp(join(tmpdir(), 'feitian-test-sent-'))));
  afterAll(() => rm(root, { recursive: true }));

  const pack = async (name: string, files: Files) => {
    writeFiles(join(root, name), files);
    const document = { project: '.', tasks: { list: { run: { command: ['ls'] } } } };
    return (await packPrograms(document, join(root, name), cluster.pangu.cluster, { home: `/teams/${name}` })).project!;
  };
  async function send(name: string, files: Files) {
    const project = await pack(name, files);
    let uploaded: string[] = [];
    await sendArchives(cluster.pangu, [], [], project, (all) => (uploaded = all.map(({ path }) => path)));
    return { ...project, uploaded };
  }
  async function copyToNode(path: string): Promise<string> {
    const work = await mkdtemp(join(root, 'work-'));
    await new Packages(await mkdtemp(join(root, 'node-')), cluster.pangu).copyProject(path, work);
    return work;
  }

  test('uploads each content once, and only the edited file later', async () => {
    const model = Buffer.alloc(5 * 2 ** 20, 'weights');
    expect((await send('edits', { 'a.py': '1', 'copy.py': '1', 'lib/model.bin': model })).uploaded).toEqual(['a.py', 'lib/model.bin']);
    const { uploaded, path } = await send('edits', { 'a.py': '2' });
    expect(uploaded).toEqual(['a.py']);
    const work = await copyToNode(path);
    expect(await readdir(work)).toEqual(['a.py', 'copy.py', 'lib']);
    expect([await readFile(join(work, 'a.py'), 'utf8'), model.equals(await readFile(join(work, 'lib/model.bin')))]).toEqual(['2', true]);
  });

  test.each([1, 5 * 2 ** 20])('is not sent if a file of %i bytes changes meanwhile', async (bytes) => {
    const project = await pack('races', { data: Buffer.alloc(bytes, 'a') });
    writeFiles(project.directory, { data: Buffer.alloc(bytes, 'b') });
    await expect(sendArchives(cluster.pangu, [], [], project)).rejects.toThrow('changed while it was sent');
    await expect(cluster.pangu.stat(contentPath(project.path, project.manifest.files[0]!))).rejects.toThrow('ENOENT');
  });

  test.each([0, 5 * 2 ** 20])('has a log of %i bytes as it was, although it grows meanwhile', async (bytes) => {
    const project = await pack('logs', { log: Buffer.alloc(bytes, 'c') });
    await appendFile(join(project.directory, 'log'), 'sending');
    await sendArchives(cluster.pangu, [], [], project);
    expect((await readFile(join(await copyToNode(project.path), 'log'))).length).toBe(bytes);
  });

  test('does not run with a changed or missing content, and the advice repairs it', async () => {
    const { path, manifest } = await send('damage', { 'a.py': 'right' });
    const content = contentPath(path, manifest.files[0]!);
    await cluster.pangu.writeFile(content, 'wrong');
    await expect(copyToNode(path)).rejects.toThrow('a.py of the project was changed');
    await cluster.pangu.rm(content);
    await expect(copyToNode(path)).rejects.toThrow(`a.py of the project is missing in Pangu; remove ${path}`);
    await cluster.pangu.rm(path);
    expect(await readFile(join(await copyToNode((await send('damage', {})).path), 'a.py'), 'utf8')).toBe('right');
  });

  test('keeps the contents of a scheduled manifest, and loses the others', async () => {
    const old = await send('cleanup', { 'a.py': 'old', 'b.py': 'same' });
    const { path } = await send('cleanup', { 'a.py': 'new' });
    const schedule = { list: () => [{}], getHandle: () => ({ describe: async () => ({ action: { args: [{ programs: path }] } }) }) };
    const client = { workflow: { count: async () => ({ count: 0 }) }, schedule } as unknown as Client;
    await cleanSentPrograms({ pangu: cluster.pangu, client, log: silentLogger, before: new Date(Date.now() + 60_000) });
    expect(await readdir(await copyToNode(path))).toEqual(['a.py', 'b.py']);
    await expect(cluster.pangu.stat(contentPath(old.path, old.manifest.files[0]!))).rejects.toThrow('ENOENT');
  });
});
