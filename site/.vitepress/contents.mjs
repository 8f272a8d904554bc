/** The table of docs/README.md is the site's navigation too. */
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';

/** @returns {{ title: string, pages: { title: string, file: string }[] }[]} */
export function readContents(index) {
  const rows = readFileSync(index, 'utf8').split('\n');
  let part = '';
  return rows
    .filter((row) => row.startsWith('|') && row.includes(']('))
    .map((row) => {
      const [, name, topic, links] = row.split('|').map((cell) => cell.trim());
      part = name.replaceAll('*', '') || part;
      const pages = [...links.matchAll(/\[([^\]]+)\]\(([^)]+)\)/g)].map(([, title, file]) => ({
        title: title[0].toUpperCase() + title.slice(1),
        file: posix.join('docs', file),
      }));
      return { title: topic ? `${part}: ${topic}` : part, pages };
    });
}
