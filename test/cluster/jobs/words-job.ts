/** A job whose function with `cache.by` logs the keys that it gets. */
import { rmSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { newId } from '../../../services/base/ids.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { fileJobs } from '../../helpers/file-jobs.ts';
import { shortJobs } from '../../helpers/short-jobs.ts';

/** A key gives a row for each word of its texts, with the number of its rows. It fails while CALLS.<id> exists, and is killed once by CALLS.kill. */
const WORDS = {
  'words.py': `import os
calls = os.environ['CALLS']
def words(table):
    texts = {}
    for row in table.to_pylist(): texts.setdefault(row['id'], []).append(row['text'])
    if os.path.exists(f'{calls}.kill'):
        os.remove(f'{calls}.kill')
        os._exit(3)
    if any(os.path.exists(f'{calls}.{id}') for id in texts): raise RuntimeError('refused')
    with open(calls, 'a') as log: log.writelines(f'{id}\\n' for id in texts)
    mark = open('mark.txt').read()
    return [{'id': id, 'word': word + mark, 'n': len(own)} for id, own in texts.items() for word in ' '.join(own).split()]`,
  'words.mjs': `import { appendFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
const calls = process.env.CALLS;
export function words(rows) {
  const ids = [...new Set(rows.map(({ id }) => id))];
  if (existsSync(calls + '.kill')) (rmSync(calls + '.kill'), process.exit(3));
  if (ids.some((id) => existsSync(calls + '.' + id))) throw new Error('refused');
  appendFileSync(calls, ids.map((id) => id + '\\n').join(''));
  const mark = readFileSync('mark.txt', 'utf8');
  return rows.flatMap(({ id, text }) => text.split(' ').filter(Boolean).map((word) => ({ id, word: word + mark, n: rows.filter((row) => row.id === id).length })));
}`,
};
export const RUNS = [{ python: 'words.py#words' }, { typescript: 'words.mjs#words' }];

export type Texts = Map<number, string[]>;
export const textsOf = (byId: Record<number, string[]>): Texts => new Map(Object.entries(byId).map(([id, texts]) => [Number(id), texts]));

export const expected = (texts: Texts, mark = ''): string[] =>
  [...texts]
    .flatMap(([id, own]) => own.flatMap((text) => text.split(' ').filter(Boolean)).map((word) => `${id} ${word}${mark} ${own.length}`))
    .sort();

export function wordsJob(cluster: () => TestCluster, program: object) {
  const { put, sql } = shortJobs(cluster);
  const calls = fileJobs(cluster).callLog();
  const name = `w${newId('').replace(/\W/g, '').toLowerCase()}`;
  const tasks = (more: object = {}) => ({
    words: { run: program, input: `/${name}/in.json`, batches: 3, cache: { by: ['id'] }, env: calls.env, output: { table: name }, ...more },
  });
  return {
    name,
    calls,
    tasks,
    // The command promotes as this user, whose kept outputs the next run must read.
    more: (mark = '', others: object = {}, files: object = {}) => ({
      name,
      user: userInfo().username,
      files: { ...WORDS, 'mark.txt': mark, ...files },
      ...others,
    }),
    write(texts: Texts, order: (rows: string[]) => string[] = (rows) => rows) {
      const rows = [...texts].flatMap(([id, own]) => own.map((text) => `${JSON.stringify({ id, text })}\n`));
      return put(`/${name}/in.json`, order(rows).join(''));
    },
    table: async () => (await sql(`select id || ' ' || word || ' ' || n from ${name}`)).flat().sort(),
    refuse(what: number | string) {
      writeFileSync(`${calls.path}.${what}`, '');
      return () => rmSync(`${calls.path}.${what}`);
    },
  };
}
