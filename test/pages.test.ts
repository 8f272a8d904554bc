import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { filesBelow } from './helpers/source-files.ts';

/** Pages that people read: links lead somewhere, and the two first pages say the same. */
const ROOT = fileURLToPath(new URL('..', import.meta.url));
const FOLDERS = ['docs', 'workflows', 'activities', 'services', 'dashboards', 'infra', 'test'];
const pages = [
  'README.md',
  'README.zh-CN.md',
  'CHANGELOG.md',
  'SECURITY.md',
  ...FOLDERS.flatMap((folder) => filesBelow(ROOT, folder)).filter((path) => path.endsWith('.md')),
];
/** Pages for look-up, which may have any length. Every other page directly in `docs/` is a guide. */
const REFERENCE =
  /\/(README|architecture|command-line|concepts|configuration|job-document|limits|permissions|roles-by-hand|troubleshooting)\.md$/;
const guides = pages.filter((page) => dirname(page) === 'docs' && !REFERENCE.test(page));
/** Headings and a short paragraph. */
const INTRODUCTION_WORDS_MAX = 100;
const README_WORDS_MAX = 1_200;

const countWords = (text: string): number => text.trim().split(/\s+/).length;
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const linksOf = (text: string): string[] =>
  [...text.matchAll(/\]\(([^)\s]+)\)/g)].map(([, target]) => target!).filter((target) => !/^https?:/.test(target));
/** As GitHub makes them of headings. */
const anchorsOf = (text: string): string[] =>
  [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading]) =>
    heading!
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );

describe('pages', () => {
  test.each(pages)('%s links to what is there', (page) => {
    const broken = linksOf(read(page)).filter((target) => {
      const [path = '', anchor] = target.split('#');
      const file = path === '' ? page : join(dirname(page), path);
      if (!existsSync(join(ROOT, file))) return true;
      return anchor !== undefined && !anchorsOf(read(file)).includes(anchor);
    });
    expect(broken).toEqual([]);
  });

  test.each(guides)('%s begins with an example', (page) => {
    const text = read(page);
    expect(countWords(text.split('```')[0]!), 'words before the first example').toBeLessThanOrEqual(INTRODUCTION_WORDS_MAX);
  });

  test('docs/README.md lists every page of the manual', () => {
    const listed = linksOf(read('docs/README.md')).map((target) => join('docs', target));
    const manual = pages.filter((page) => page.startsWith('docs/') && page !== 'docs/README.md');
    expect(manual.filter((page) => !listed.includes(page))).toEqual([]);
  });

  test('README.md is short, and shows the whole product', () => {
    const text = read('README.md');
    expect(countWords(text)).toBeLessThanOrEqual(README_WORDS_MAX);
    const firstScreen = text.split('## Use it')[0]!;
    for (const term of ['Temporal', 'Apsara', 'rollouts', 'backup attempts', 'npm run demo', 'npm test'])
      expect(firstScreen).toContain(term);
    for (const name of ['Grafana', 'Web UI', 'Pangu', 'Fuxi', 'Dayu', 'Shennong', 'Nuwa', 'Kuafu', 'Zhongkui'])
      expect(text).toContain(name);
    for (const folder of [...FOLDERS, 'site']) expect(text).toContain(`| \`${folder}/\` |`);
  });

  test('README.zh-CN.md is in step with README.md: the same commands, the same links, in the same order', () => {
    const commands = (text: string): string[] =>
      [...text.matchAll(/```(\w*)\n(.*?)```/gs)]
        .filter(([, language]) => language !== 'text') // The diagram is translated.
        .flatMap(([, , block]) => block!.split('\n').map((line) => line.replace(/\s+#.*$/, '')));
    const [english, chinese] = [read('README.md'), read('README.zh-CN.md')];
    expect(commands(chinese)).toEqual(commands(english));
    const links = (text: string): string[] => linksOf(text).filter((target) => !/^(README|#)/.test(target));
    expect(links(chinese)).toEqual(links(english));
  });
});
