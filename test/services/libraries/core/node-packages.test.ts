import { describe, expect, test } from 'vitest';
import { nodePackages } from '../../../../services/libraries/core/node-packages.ts';

const BUILD = { scripts: { build: 'tsc' } };
const packagesOf = (document: Record<string, unknown>, texts: Record<string, string>) =>
  nodePackages({ paths: Object.keys(texts), texts }, document, { directory: '.ace' });
const toolFor = (document: Record<string, unknown>, texts: Record<string, string>) => packagesOf(document, texts).build[0];
const added = (tool: string): string => `npm install --prefix .ace/tools ${tool}`;

describe('packages of Node.js are installed by the tool that the project names', () => {
  test.each([
    [{ packageManager: 'pnpm@8.15.9+sha512.aBc' }, 'pnpm@8.15.9'],
    [{ packageManager: 'yarn@1.22.22' }, 'yarn@1.22.22'],
    [{ packageManager: 'yarn@4.1.0' }, '@yarnpkg/cli-dist@4.1.0'],
    [{ packageManager: 'npm@10.9.0' }, 'npm@10.9.0'],
    [{ volta: { node: '20.1.0', yarn: '1.22.19' } }, 'yarn@1.22.19'],
  ])('%j', (document, tool) => {
    expect(toolFor(document, { 'pnpm-lock.yaml': "lockfileVersion: '9.0'\n" })).toBe(added(tool));
  });

  test.each([
    ['pnpm-lock.yaml', 'lockfileVersion: 5.4\n', 'pnpm@7'],
    ['pnpm-lock.yaml', "lockfileVersion: '6.0'\n", 'pnpm@8'],
    ['pnpm-lock.yaml', "lockfileVersion: '9.0'\r\n", 'pnpm@10'],
    ['pnpm-lock.yaml', "lockfileVersion: '9.0'\npackageExtensionsChecksum: feea014cefd78fc8b63597e7e3cf360b\n", 'pnpm@9'],
    ['yarn.lock', '# yarn lockfile v1\n', 'yarn@1'],
    ['yarn.lock', '__metadata:\n  version: 6\n', '@yarnpkg/cli-dist@3'],
    ['yarn.lock', '__metadata:\n  version: 8\n', '@yarnpkg/cli-dist@4'],
    ['bun.lock', '{}', 'bun@1'],
  ])('or whose lock file it has: %s, %j', (file, text, tool) => {
    expect(toolFor({}, { [file]: text })).toBe(added(tool));
  });

  test('a build gets the development packages, and the app does not', () => {
    expect(packagesOf(BUILD, { 'package-lock.json': '' }).build).toEqual(['npm ci --include=dev', 'npm run build', 'npm prune --omit=dev']);
    expect(packagesOf(BUILD, { 'pnpm-lock.yaml': '' }).build.slice(1)).toEqual([
      'CI=1 pnpm install --frozen-lockfile --prod=false',
      'pnpm run build',
      'CI=1 pnpm prune --prod',
    ]);
    expect(packagesOf(BUILD, { 'yarn.lock': '' }).build.slice(1)).toEqual([
      'yarn install --frozen-lockfile --production=false',
      'yarn run build',
      'yarn install --production --ignore-scripts',
    ]);
  });

  test('a lock file of another tool is not used, and the plan says so', () => {
    const { build, notes } = packagesOf({ packageManager: 'yarn@1.22.22' }, { 'package-lock.json': '' });
    expect(build[1]).toBe('yarn install --production');
    expect(notes).toEqual(['yarn installs the packages, without package-lock.json']);
  });
});
