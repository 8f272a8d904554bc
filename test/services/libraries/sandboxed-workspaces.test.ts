import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openSandbox } from '../../../services/fuxi/tubo/sandbox.ts';
import { startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { lacksRoot } from '../../helpers/requirements.ts';
import { createTestNode, type TestNode } from './test-node.ts';
import type { Files } from './tiny-packages.ts';

const json = JSON.stringify;

async function sandboxedNode(): Promise<TestNode> {
  // Inside a sandbox, programs have a /tmp of their own.
  const root = mkdtempSync('/var/tmp/feitian-test-sandboxed-workspaces-');
  onTestFinished(() => rmSync(root, { recursive: true }));
  chmodSync(root, 0o755);
  const cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }] });
  onTestFinished(() => cluster.stop());
  const sandbox = await openSandbox(root);
  onTestFinished(() => sandbox.close());
  const env = { ...process.env, PATH: `${dirname(process.execPath)}:/usr/bin:/bin` };
  return createTestNode(root, { pangu: cluster.pangu, nuwa: cluster.cluster.nuwa, env }, sandbox.next(new Set()));
}

/** Its build needs a development dependency, a hidden file of the root, a source of the member, and a Git repository. */
const workspace = (packageManager: string | undefined, source: string): Files => ({
  'package.json': json({
    private: true,
    packageManager,
    workspaces: ['core'],
    devDependencies: { semver: '6.3.1' },
    scripts: { prepare: 'git config core.hooksPath hooks && npm run compile', compile: 'sh .compile', build: 'false' },
  }),
  ...(packageManager?.startsWith('pnpm') && { 'pnpm-workspace.yaml': 'packages: [core]' }),
  '.compile': 'semver --increment major $(cat core/source) > core/built',
  'core/package.json': json({ name: 'core', version: '1.0.0', scripts: { prepare: 'husky install' } }),
  'core/source': source,
});

describe.skipIf(lacksRoot())('in a sandbox', { timeout: 300_000 }, () => {
  test('npm builds a workspace, and again only after an edit', async () => {
    const node = await sandboxedNode();
    const first = await node.prepare({ given: workspace(undefined, '1.0.0') });
    expect(await first.sh('cat core/built')).toBe('2.0.0');
    expect(first.log).not.toContain('allow-all-builds');
    const given = workspace(undefined, '2.0.0');
    expect(await (await node.prepare({ given })).sh('cat core/built')).toBe('3.0.0');
    const unchanged = await node.prepare({ given });
    expect([unchanged.log, await unchanged.sh('cat core/built')]).toEqual(['', '3.0.0']);
  });

  test.each(['pnpm@10.18.0', 'yarn@1.22.22'])('%s builds a workspace, whose program can build it again', async (tool) => {
    const task = await (await sandboxedNode()).prepare({ given: workspace(tool, '1.0.0') });
    expect(await task.sh('cp core/built core/source && sh .compile && cat core/built')).toBe('3.0.0');
  });
});
