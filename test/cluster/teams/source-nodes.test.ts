/** What a node needs to fetch a source: its proxy, its authorities, and Git. */
import { mkdtemp, readdir, readFile, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { openCluster, progressOf, resultOf } from '../../helpers/cluster.ts';
import { startCompanyNetwork } from '../../helpers/company-network.ts';
import { eventually } from '../../helpers/eventually.ts';
import { git } from '../../helpers/git.ts';
import { startGitServer } from '../../helpers/git-server.ts';
import { openSecureCluster } from '../../helpers/secure-cluster.ts';

const OPTIONS = { timeout: 300_000 };
/** It fails if it gets the node's settings. */
const JOB = { name: 'shop', tasks: { check: { run: { command: ['sh', '-c', '! env | grep -i -e _proxy= -e CAINFO'] } } } };

it("fetches through the host's proxy and trusts its authorities, and the job's program gets neither", OPTIONS, async () => {
  const network = await startCompanyNetwork();
  onTestFinished(() => network.stop());
  const secure = await openSecureCluster({ env: network.variables });
  onTestFinished(() => secure.stop());
  const shared = await network.addRepository({ 'job.yaml': JOB });
  const { url, directory, commit } = await network.addRepository({});
  git(directory, 'submodule', 'add', `../${shared.name}`, 'shared');
  await commit();

  const args = [{ source: { git: url }, document: 'shared/job.yaml' }];
  await secure.ann.temporal.workflow.execute('fuxiJob', { taskQueue: 'feitian', workflowId: newId('job'), args });
  expect(network.proxy.requests).toContain(`CONNECT ${new URL(url).host}`);
});

/** A directory with links to all programs of the PATH but Git. */
async function programsWithoutGit(): Promise<string> {
  const links = await mkdtemp(join(tmpdir(), 'feitian-test-'));
  onTestFinished(() => rm(links, { recursive: true, force: true }));
  const linked = new Set(['git']);
  for (const directory of process.env.PATH!.split(delimiter))
    for (const name of await readdir(directory).catch(() => [])) {
      if (!linked.has(name)) await symlink(join(directory, name), join(links, name));
      linked.add(name);
    }
  return links;
}

it('gives a node without Git only archives, and says what a commit waits for', OPTIONS, async () => {
  const server = await startGitServer();
  onTestFinished(() => server.stop());
  const cluster = await openCluster({ nodes: 1, env: { PATH: await programsWithoutGit() } });
  onTestFinished(() => cluster.stop());
  const { url, directory } = await server.addRepository({ 'job.yaml': JOB });

  git(directory, 'archive', '--output', 'shop.tgz', 'HEAD');
  await cluster.pangu.writeFile('/shop.tgz', await readFile(join(directory, 'shop.tgz')));
  await resultOf(await cluster.submit({ source: { archive: '/shop.tgz' }, document: 'job.yaml' }));

  const run = await cluster.submit({ source: { git: url }, document: 'job.yaml' });
  const fetch = cluster.temporal.workflow.getHandle(`${run.workflowId}/source-${(await run.describe()).runId.slice(-6)}`);
  await eventually(async () => expect((await progressOf(fetch)).tasks.fetch?.waits).toContain('on a node with Git'));
  await run.cancel();
});
