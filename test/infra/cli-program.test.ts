import { mkdir, mkdtemp, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Command } from 'commander';
import { expect, test, vi } from 'vitest';
import { completionContextsOf } from '../../infra/cli/completion/contexts.ts';
import { createProgram, verbOf } from '../../infra/cli/program.ts';
import { clusterCreatingVerb, verb } from '../../infra/cli/shared/verb.ts';
import { findCluster } from '../../infra/directory/find-cluster.ts';
import { feitian } from './feitian.ts';

/** @returns what the verb was told. */
async function told(...args: string[]): Promise<{ dir: string; json?: boolean }> {
  const action = vi.fn();
  const register = (program: Command): void => {
    verb(program, 'look', 'look').action(action);
    clusterCreatingVerb(program, 'make', 'make').action(action);
    verb(program.command('group'), 'look', 'look').action(action);
  };
  await createProgram([register]).parseAsync(args, { from: 'user' });
  return action.mock.calls[0]![0];
}

test.each([
  [['look', '--dir', 'x', '--json']],
  [['--dir', 'x', '--json', 'look']],
  [['--json', 'look', '--dir=x']],
  [['--dir', 'y', 'group', '--dir', 'x', 'look', '--json']],
  [['--dir', 'y', '--json', 'group', 'look', '--dir', 'x']],
])('%j: options of all verbs may stand before the verb too', async (args) => {
  expect(await told(...args)).toEqual({ dir: 'x', json: true });
  expect(verbOf(args)).toMatch(/^(look|group)$/);
});

test('a cluster is found from the subfolders of its project, but a new one is made here', async () => {
  const project = await realpath(await mkdtemp(join(tmpdir(), 'feitian-test-find-')));
  const [cluster, below] = [join(project, '.feitian'), join(project, 'src', 'jobs')];
  const before = process.cwd();
  try {
    await mkdir(below, { recursive: true });
    await mkdir(cluster);
    expect(findCluster('.feitian', below)).toBe('.feitian');
    await writeFile(join(cluster, 'nuwa.json'), '[]');
    expect(findCluster('.feitian', below)).toBe(cluster);
    expect(findCluster('.feitian', project)).toBe('.feitian');
    process.chdir(below);
    vi.stubEnv('FEITIAN_DIR', undefined);
    expect((await told('look')).dir).toBe(cluster);
    expect((await told('make')).dir).toBe('.feitian');
    vi.stubEnv('FEITIAN_DIR', 'z');
    expect((await told('look')).dir).toBe('z');
  } finally {
    process.chdir(before);
    vi.unstubAllEnvs();
    await rm(project, { recursive: true });
  }
});

test('a shell is told of all verbs and options', async () => {
  const { stdout } = await feitian(['completion', 'bash']);
  const line = stdout.split('\n').find((each) => each.startsWith("    'job submit')"));
  expect(line).toMatch(/--dir --json --id --date --trial --select --fresh --rebuild --accept-rows --sign --set --wait --watch/);
  const places = completionContextsOf(createProgram([(program) => void verb(program.command('group'), 'look <what>', 'look; or not')]));
  expect(places.map(({ path }) => path)).toEqual(['', 'group', 'group look']);
  expect(places[1]!.verbs[0]).toEqual({ name: 'look', description: 'look' });
});

test('--version is that of the package', async () => {
  const { version } = JSON.parse(await readFile(new URL('../../package.json', import.meta.url), 'utf8'));
  expect(await feitian(['--version'])).toMatchObject({ code: 0, stdout: `${version}\n` });
});

test('--help lists every command under a heading, on one line', async () => {
  const { stdout } = await feitian(['--help']);
  expect(stdout.match(/^\w+:$/gm)).toEqual(['Options:', 'Jobs:', 'Data:', 'Services:', 'Cluster:', 'Hosts:', 'Help:']);
  expect(stdout).toMatch(/^Cluster:\n {2}up +start a local cluster$/m);
  expect(stdout).not.toMatch(/^ {3}/m);
});
