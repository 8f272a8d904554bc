/** The program of a fetch job, as a process, against a Git server. */
import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { readJobDocument } from '../../../../infra/cli/fuxi/job-document.ts';
import { withoutOrder } from '../../../../services/fuxi/core/reuse/file-order.ts';
import type { Manifest } from '../../../../services/fuxi/project-contract.ts';
import type { PackRequest } from '../../../../services/fuxi/source-contract.ts';
import { generateProject } from '../../../cluster/jobs/generated-project.ts';
import { git } from '../../../helpers/git.ts';
import { type GitServer, startGitServer } from '../../../helpers/git-server.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { feitian } from '../../feitian.ts';

let server: GitServer;
let scratch: string;
beforeAll(async () => {
  server = await startGitServer();
  scratch = await mkdtemp(join(tmpdir(), 'feitian-test-'));
});
afterAll(async () => {
  await server.stop();
  await rm(scratch, { recursive: true, force: true });
});

const JOB = { name: 'shop', project: '.', tasks: { t: { run: { command: ['cat', 'a.txt'] } } } };
const POINTER = `version https://git-lfs.github.com/spec/v1\noid sha256:${'a'.repeat(64)}\nsize 12345\n`;
const sha256 = (bytes: Buffer) => createHash('sha256').update(bytes).digest('hex');

async function pack(source: PackRequest['source'], more: Partial<PackRequest> = {}, env: Record<string, string> = {}) {
  const out = await mkdtemp(join(scratch, 'out-'));
  const request: PackRequest = { source, kind: 'job', path: 'job.yaml', cluster: 'local', quotaGroup: 'sales', cached: [], ...more };
  const ended = await feitian(['pack-source'], { SOURCE_REQUEST: JSON.stringify(request), FEITIAN_OUT: out, ...env });
  expect(ended).toMatchObject({ code: 0, stdout: '', stderr: '' });
  const result = JSON.parse(await readFile(join(out, 'result.json'), 'utf8'));
  const upload = (path: string) => readFile(join(out, 'uploads', basename(path)));
  const files = async () => (JSON.parse(String(await upload(result.content.programs))) as Manifest).files;
  return { ...result, out, upload, files, paths: async () => (await files()).map(({ path }) => path) };
}

const refusal = (type: string, message: RegExp) => ({ outcome: 'refused', type, message: expect.stringMatching(message) });

it('packs a generated project as the command does in a clone, and its files are those of the commit', { timeout: 300_000 }, async () => {
  for (let round = 0; round < seeds(8); round++) {
    const { files, document } = generateProject(RUN_SEED + round);
    const repository = await server.addRepository({ ...files, '.gitignore': '*.txt\n', 'run.sh': '#!/bin/sh\n', '.env': 'KEY=1' });
    await symlink('run.sh', join(repository.directory, 'start.sh'));
    const commit = await repository.commit();
    const packed = await pack({ git: repository.url }, { path: document, team: 'sales' });
    const clone = await repository.clone();
    const local = await readJobDocument(join(clone, document), 'local', undefined, 'sales');
    expect(packed.hash).toBe(commit);
    expect(withoutOrder(JSON.stringify(packed.content))).toBe(withoutOrder(JSON.stringify(local.document)));
    expect(await packed.files()).toEqual(local.project?.manifest.files);
    for (const { path, sha256: hash, link } of await packed.files()) {
      const content = await packed.upload(`${hash}.content`);
      expect(sha256(content)).toBe(hash);
      if (!link) expect(String(content)).toBe(git(local.project?.directory ?? '', 'show', `HEAD:./${path}`));
    }
  }
});

it('expands models and queries, and packs named files and packages, with the same hashes each time', { timeout: 60_000 }, async () => {
  const tasks = { named: { run: { command: ['sh', 'a.sh'] } }, own: { run: { command: ['make'] }, package: 'tool' } };
  const repository = await server.addRepository({
    'jobs/job.yaml': { name: 'shop', models: 'models', tasks },
    'jobs/models/orders.sql': 'select 1 as n',
    'jobs/a.sh': 'echo',
    'jobs/tool/Makefile': 'all:',
    // Their checkout takes several ticks of the file system's clock.
    ...Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`jobs/tool/${i}.c`, `${i}`])),
  });
  const packed = await pack({ git: repository.url }, { path: 'jobs/job.yaml' });
  const local = await readJobDocument(join(await repository.clone(), 'jobs/job.yaml'), 'local');
  expect(withoutOrder(JSON.stringify(packed.content))).toBe(withoutOrder(JSON.stringify(local.document)));
  expect(packed.content.tasks.own.package).toMatch(/_clone\.tgz$/);
  expect(await packed.upload(packed.content.programs)).toEqual(local.archives[1]?.archive);
  expect((await readdir(join(packed.out, 'uploads'))).sort()).toEqual(packed.uploads.sort());
  expect((await pack({ git: repository.url }, { path: 'jobs/job.yaml' })).content).toEqual(packed.content);
});

it('resolves branches, tags and hashes, and downloads no commit that is cached', { timeout: 60_000 }, async () => {
  const { url, directory, commit } = await server.addRepository({ 'job.yaml': JOB });
  const first = await commit({ 'a.txt': '1' });
  git(directory, 'tag', '--annotate', '--message', 'one', 'v1');
  git(directory, 'tag', 'both');
  const second = await commit({ 'a.txt': '2' });
  git(directory, 'branch', 'both');
  const expected = { v1: first, main: second, 'refs/tags/both': first, [first]: first };
  for (const [ref, hash] of Object.entries(expected)) expect(await pack({ git: url, ref })).toMatchObject({ outcome: 'packed', hash });

  server.requests.length = 0;
  expect(await pack({ git: url, ref: 'v1' }, { cached: [first] })).toMatchObject({ outcome: 'cached', hash: first });
  expect(server.requests.filter(({ isDownload }) => isDownload)).toEqual([]);

  expect(await pack({ git: url, ref: 'both' })).toMatchObject(refusal('InvalidSource', /write refs\/heads\/both or refs\/tags\/both/));
  expect(await pack({ git: url, ref: first.slice(0, 8) })).toMatchObject(refusal('InvalidSource', /whole hash/));
  expect(await pack({ git: url, ref: 'f'.repeat(40) })).toMatchObject(refusal('SourceUnavailable', /Push that commit/));
  expect(await pack({ git: `${url}-other` })).toMatchObject(refusal('SourceUnavailable', /not found/));
  expect(await pack({ git: url }, { path: 'job.yml' })).toMatchObject(refusal('InvalidSource', /no job.yml; its top has a.txt, job.yaml/));
});

it("sends a login only to its own server, and uses none of the node's user", { timeout: 60_000 }, async () => {
  const other = await startGitServer();
  onTestFinished(() => other.stop());
  const login = 'ann:pass:w"ord $x';
  const shared = await server.addRepository({ 'b.txt': 'shared' }, login);
  const { url, directory, commit } = await server.addRepository({ 'job.yaml': JOB }, login);
  git(directory, 'submodule', 'add', `../${shared.name}`, 'shared');
  await commit();
  expect(await (await pack({ git: url }, {}, { SOURCE_LOGIN: `${login}\n` })).paths()).toEqual(['.gitmodules', 'job.yaml', 'shared/b.txt']);
  expect(await pack({ git: url }, {}, { SOURCE_LOGIN: 'token' })).toMatchObject(refusal('SourceUnavailable', /Check the secret/));
  expect(server.requests.at(-1)?.login).toBe('oauth2:token');

  const home = await mkdtemp(join(scratch, 'home-'));
  const simple = await server.addRepository({ 'job.yaml': JOB }, 'ann:secret');
  await writeFile(join(home, '.netrc'), 'machine 127.0.0.1 login ann password secret\n');
  expect(await pack({ git: simple.url }, {}, { HOME: home })).toMatchObject(refusal('SourceUnavailable', /Name a secret/));

  const withUrl = (address: string) => commit({ '.gitmodules': `[submodule "shared"]\npath = shared\nurl = ${address}\n` });
  await withUrl((await other.addRepository({}, login)).url);
  expect(await pack({ git: url }, {}, { SOURCE_LOGIN: login })).toMatchObject(
    refusal('SourceUnavailable', /'shared'.*only to the server/s),
  );
  expect(new Set(other.requests.map((each) => each.login))).toEqual(new Set([undefined]));
  await withUrl(shared.directory);
  expect(await pack({ git: url }, {}, { SOURCE_LOGIN: login })).toMatchObject(refusal('SourceUnavailable', /'shared'.*relative URL/s));
  await commit({ '.gitmodules': null });
  expect(await pack({ git: url }, {}, { SOURCE_LOGIN: login })).toMatchObject(refusal('SourceUnavailable', /submodule path 'shared'/));
});

it('refuses the files in LFS that it would send, and sends nothing from outside the source', { timeout: 60_000 }, async () => {
  const { url, directory, commit } = await server.addRepository({ 'job.yaml': JOB, 'data/model.bin': POINTER });
  expect(await pack({ git: url })).toMatchObject(refusal('InvalidSource', /commit \w{40}: files in Git LFS .*: data\/model.bin/));
  await commit({ 'job.yaml': { name: 'shop', tasks: { t: { run: { command: ['ls'] }, package: 'data' } } } });
  expect(await pack({ git: url })).toMatchObject(refusal('InvalidSource', /Git LFS .*: data\/model.bin/));

  const outside = join(scratch, 'outside.txt');
  await writeFile(outside, 'of the node');
  await symlink(outside, join(directory, 'a.txt'));
  await commit({ 'job.yaml': JOB, '.feitianignore': 'data\n' });
  const packed = await pack({ git: url });
  expect(await packed.paths()).toEqual(['.feitianignore', 'job.yaml']);
  expect(packed.notes).toEqual(['not sent, because it is a link that leads out of the source: a.txt']);

  await commit({ 'job.yaml': { ...JOB, project: '..' } });
  expect(await pack({ git: url })).toMatchObject(refusal('InvalidSource', /: job.yaml: project is outside the source/));
  await commit({ 'job.yaml': { name: 'shop', tasks: { t: { run: { command: ['ls'] }, package: outside } } } });
  expect(await pack({ git: url })).toMatchObject(refusal('InvalidSource', /tasks.t.package is outside the source/));
  await commit({ 'job.yaml': 'name: [' });
  expect(await pack({ git: url })).toMatchObject(refusal('InvalidJob', /commit \w{40}: job.yaml: /));
});

it('packs an archive like its commit, also below another repository, and refuses a damaged one', { timeout: 60_000 }, async () => {
  const { url, directory } = await server.addRepository({ 'job.yaml': JOB, 'a.txt': '1', 'run.sh': '#!/bin/sh\n' });
  const around = await server.addRepository({ '.gitignore': '*.txt\n' });
  const file = join(scratch, 'input', 'shop.tgz');
  await mkdir(dirname(file));
  git(directory, 'archive', '--prefix=shop/', '--output', file, 'HEAD');
  const env = { FEITIAN_INPUT_ARCHIVE: dirname(file), TMPDIR: around.directory };
  const packArchive = () => pack({ archive: '/shop.tgz' }, { path: 'shop/job.yaml' }, env);
  const packed = await packArchive();
  const bytes = await readFile(file);
  expect(packed.hash).toBe(sha256(bytes));
  expect(await packed.files()).toEqual(await (await pack({ git: url })).files());
  await writeFile(file, bytes.subarray(0, bytes.length - 40));
  expect(await packArchive()).toMatchObject(refusal('InvalidSource', /^\/shop.tgz: it cannot be unpacked/));
});

it('refuses a repository whose archive lacks a submodule', { timeout: 60_000 }, async () => {
  const shared = await server.addRepository({ 'shared.yaml': { ...JOB, name: 'shared' } });
  const { directory, commit } = await server.addRepository({ 'feitian.yaml': { name: 'shop', jobs: 'jobs/**' }, 'jobs/own.yaml': JOB });
  git(directory, 'submodule', 'add', shared.directory, 'jobs/shared');
  await commit();
  const input = await mkdtemp(join(scratch, 'input-'));
  git(directory, 'archive', '--output', join(input, 'shop.tgz'), 'HEAD');
  const packArchive = () => pack({ archive: '/shop.tgz' }, { kind: 'repository', path: '.' }, { FEITIAN_INPUT_ARCHIVE: input });
  expect(await packArchive()).toMatchObject(refusal('InvalidJob', /jobs\/shared.*names this submodule/));
  await commit({ '.gitattributes': '.gitmodules export-ignore\n' });
  git(directory, 'archive', '--output', join(input, 'shop.tgz'), 'HEAD');
  expect(await packArchive()).toMatchObject(refusal('InvalidJob', /jobs\/shared.*this directory is empty/));
});

it("does not show the password of the node's proxy", { timeout: 60_000 }, async () => {
  const { url } = await server.addRepository({ 'job.yaml': JOB });
  const packed = await pack({ git: url }, {}, { http_proxy: 'http://ann:secret/1@127.0.0.1:1', no_proxy: '', NO_PROXY: '' });
  expect(packed).toMatchObject(refusal('SourceUnavailable', /percent-encode/));
  expect(packed.message).not.toContain('secret');
});

it('waits for a server that needs two minutes for its pack', { timeout: 300_000 }, async () => {
  const slow = await startGitServer({ packMs: 120_000 });
  onTestFinished(() => slow.stop());
  const { url } = await slow.addRepository({ 'job.yaml': JOB });
  expect(await pack({ git: url })).toMatchObject({ outcome: 'packed' });
});
