import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { isIgnored, isNeverSent, noRules, withIgnoreFile } from '../../../../services/ace/core/ignore-rules.ts';

/** What Git does is right. */
function keptByGit(files: Record<string, string>): string[] {
  const directory = mkdtempSync(join(tmpdir(), 'feitian-test-ignore-'));
  try {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(directory, path)), { recursive: true });
      writeFileSync(join(directory, path), text);
    }
    const git = (...args: string[]): string =>
      execFileSync('git', ['-C', directory, '-c', 'core.excludesFile=', ...args], { encoding: 'utf8' });
    git('init', '-q');
    return git('ls-files', '-z', '--others', '--exclude-standard').split('\0');
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** As `findSources` walks: the rules of each directory count below it, and nothing in an ignored directory is read. */
function keptByUs(files: Record<string, string>, paths: readonly string[]): string[] {
  return paths.filter((path) => {
    let rules = noRules();
    const parts = path.split('/');
    return parts.every((_, i) => {
      const below = parts
        .slice(0, i)
        .map((part) => `${part}/`)
        .join('');
      const text = files[`${below}.gitignore`];
      if (text !== undefined) rules = withIgnoreFile(rules, text, below);
      return !isIgnored(rules, parts.slice(0, i + 1).join('/'), i < parts.length - 1);
    });
  });
}

test.each([
  ['node_modules/', ['node_modules/a/index.js', 'sub/node_modules/a.js', 'docs/node_modules']],
  ['*.log\n!keep.log', ['a.log', 'keep.log', 'sub/b.log', 'sub/keep.log', 'a.LOG']],
  ['/build', ['build', 'sub/build', 'builds']],
  ['docs/**/*.pdf', ['docs/a.pdf', 'docs/1/2/a.pdf', 'docs/a.txt', 'sub/docs/a.pdf']],
  ['a.txt  \nb\\ \n c.txt', ['a.txt', 'b ', 'b', 'c.txt', ' c.txt']],
  ['dist/\r\n*.tmp\r\n', ['dist/x', 'a.tmp', 'sub/dist']],
  ['docs/*.txt\nall/**\ndeep/**/x', ['docs/a.txt', 'docs/1/a.txt', 'sub/docs/a.txt', 'all/1', 'deep/x', 'deep/1/2/x', 'deep/y']],
  ['[ab].c\n[!ab].h\n?.md', ['a.c', 'c.c', 'a.h', 'c.h', 'a.md', 'ab.md']],
  ['a\\*b\n\\#hash\n# comment\nx{1,2}.(js)', ['a*b', 'aab', '#hash', '# comment', 'x{1,2}.(js)', 'x1.js']],
  ['/*\n!/src', ['a', 'src/a', 'src/b/c', 'lib/a']],
])('%j ignores what Git ignores', (rules, paths) => {
  const inTop = { '.gitignore': rules };
  const contents = Object.fromEntries(paths.map((path) => [path, '']));
  const kept = keptByGit({ ...contents, ...inTop });
  expect(keptByUs(inTop, paths)).toEqual(paths.filter((path) => kept.includes(path)));

  // The same rules in a directory whose name has characters of patterns.
  const below = 'pages/[id]/';
  const inBelow = { '.gitignore': '*.log\nback', [`${below}.gitignore`]: `${rules}\n!back` };
  const all = [...paths.map((path) => below + path), ...paths, `${below}back/x`, 'back/x', `${below}other.log`];
  const keptBelow = keptByGit({ ...Object.fromEntries(all.map((path) => [path, ''])), ...inBelow });
  expect(keptByUs(inBelow, all)).toEqual(all.filter((path) => keptBelow.includes(path)));
});

test('secrets and installed packages are never sent', () => {
  const names = ['.env', '.env.local', '.envrc', '.git', 'node_modules', '__pycache__', '.gitignore', 'env.js', '.environment'];
  expect(names.filter(isNeverSent)).toEqual(['.env', '.env.local', '.envrc', '.git', 'node_modules', '__pycache__']);
});
