/** The README's table "Manual" is the site's navigation too. */
import { readFileSync } from 'node:fs';

/** @returns {{ title: string, pages: { title: string, file: string }[] }[]} */
export function readContents(readme) {
  const rows = readFileSync(readme, 'utf8').split('## Manual')[1].split('\n');
  let part = '';
  return rows
    .filter((row) => row.startsWith('|') && row.includes(']('))
    .map((row) => {
      const [, name, topic, links] = row.split('|').map((cell) => cell.trim());
      part = name.replaceAll('*', '') || part;
      const pages = [...links.matchAll(/\[([^\]]+)\]\(([^)]+)\)/g)].map(([, title, file]) => ({
        title: title[0].toUpperCase() + title.slice(1),
        file,
      }));
      return { title: topic ? `${part}: ${topic}` : part, pages };
    });
}
