import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readContents } from './contents.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const contents = readContents(join(ROOT, 'docs/README.md'));
const summary = readFileSync(join(ROOT, 'README.md'), 'utf8')
  .split('\n\n')[1]
  .replace(/ \[中文.*/, '')
  .replace(/\[(.*?)\]\(.*?\)/g, '$1');
const isPage = (file) => /^(README[^/]*|CHANGELOG|SECURITY|docs\/.*|dashboards\/runbooks\/.*)\.md$/.test(file);

/** The site has no source files, so a link to one becomes its text. Vue must not read `{{` in code as a template. */
function adaptMarkdown(markdown) {
  markdown.core.ruler.push('site-links', ({ tokens, env }) => {
    for (const { children } of tokens)
      for (const [i, token] of children?.entries() ?? []) {
        if (token.type === 'code_inline') token.attrSet('v-pre', '');
        const href = token.type === 'link_open' && token.attrGet('href');
        if (!href || /^(https?:|#)/.test(href)) continue;
        const file = posix.join(posix.dirname(env.relativePath), href.split('#')[0]);
        if (file === 'README.md') token.attrSet('href', href.replace('README.md', 'index.md'));
        if (isPage(file)) continue;
        for (const end of [token, children.slice(i).find(({ type }) => type === 'link_close')])
          Object.assign(end, { type: 'text', content: '' });
      }
  });
}

/** The pages are outside this folder, and would not find its packages. */
const vueOfSite = {
  name: 'vue-of-site',
  enforce: 'pre',
  resolveId(id, _, options) {
    if (!/^vue(\/|$)/.test(id)) return undefined;
    return options.ssr ? { id, external: true } : this.resolve(id, join(ROOT, 'site/package.json'));
  },
};

/** `llms.txt` lists the pages, which are served as Markdown too. */
function writeForAgents({ outDir, pages }) {
  for (const file of pages) {
    mkdirSync(dirname(join(outDir, file)), { recursive: true });
    const isOnSite = (href) => /^(https?:|#)/.test(href) || isPage(posix.join(posix.dirname(file), href.split('#')[0]));
    const source = readFileSync(join(ROOT, file), 'utf8');
    writeFileSync(
      join(outDir, file),
      source.replace(/!?\[([^\]]*)\]\(([^)\s]+)\)/g, (link, text, href) => (isOnSite(href) ? link : text)),
    );
  }
  const lists = contents.map(({ title, pages }) => `## ${title}\n\n${pages.map(({ title, file }) => `- [${title}](${file})\n`).join('')}`);
  writeFileSync(join(outDir, 'llms.txt'), ['# Feitian\n', `> ${summary}\n`, ...lists].join('\n'));
}

export default {
  title: 'Feitian',
  description: summary,
  base: process.env.SITE_BASE,
  srcDir: ROOT,
  srcExclude: ['{activities,infra,services,site,test,workflows}/**', 'dashboards/*.md', 'CONTRIBUTING.md'],
  outDir: 'dist',
  rewrites: { 'README.md': 'index.md' },
  markdown: {
    config: adaptMarkdown,
    attrs: { disable: true },
    // As GitHub makes them, so that the same links work in both places.
    anchor: {
      slugify: (heading) =>
        heading
          .toLowerCase()
          .replace(/[^\p{L}\p{N} _-]/gu, '')
          .replaceAll(' ', '-'),
    },
  },
  vite: { plugins: [vueOfSite] },
  themeConfig: {
    search: { provider: 'local' },
    sidebar: contents.map(({ title, pages }, i) => ({
      text: title,
      collapsed: i > 1,
      items: pages.map(({ title, file }) => ({ text: title, link: `/${file}` })),
    })),
  },
  buildEnd: writeForAgents,
};
