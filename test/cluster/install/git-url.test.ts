import { test } from 'vitest';
import { ROOT } from '../../runner/paths.ts';
import { INSTALL_MS_MAX, useProject } from './project.ts';

const { path, run, expectFirstJobRuns } = useProject();

test('installed from a git URL, feitian runs the first job', { timeout: INSTALL_MS_MAX }, async () => {
  // A new repository, so that uncommitted changes are tested too.
  const repository = path('feitian.git');
  const git = (...args: string[]) => run('git', '--git-dir', repository, '--work-tree', ROOT, ...args);
  await run('git', 'init', '--bare', repository);
  await git('add', '--all');
  await git('-c', 'user.name=test', '-c', 'user.email=test@example.org', 'commit', '--quiet', '--no-gpg-sign', '--message', 'Test');
  await run('npm', 'install', `git+file://${repository}`);
  await expectFirstJobRuns('typescript');
});
