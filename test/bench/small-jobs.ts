/** The documents of the benchmark `jobs`. Job number `i` reads /bench/text-<i modulo TEXTS>. */
import type { TestCluster } from '../helpers/cluster.ts';

const TEXTS = 100;

export async function putInput({ pangu }: TestCluster): Promise<void> {
  for (let i = 0; i < TEXTS; i++) await pangu.writeFile(`/bench/text-${i}`, `to be or not to be ${i}\n`.repeat(1_000), { parents: true });
  await pangu.writeFile('/bench/idle.mjs', 'export const idle = { run() {} };');
  await pangu.writeFile(
    '/bench/hash.ts',
    `import { createHash } from 'node:crypto';
     export const map = { map(record, emit) { emit(createHash('md5').update(record.bytes()).digest('hex')); } };`,
  );
}

let jobs = 0;

function through(tasks: Record<string, object>): object {
  const [names, i] = [Object.keys(tasks), jobs++];
  const [first, last] = [names[0], names.at(-1)];
  const shuffles =
    first === last ? [] : [{ source: { accessPoint: `${first}:output` }, destination: { accessPoint: `${last}:input` }, shuffle: 'hash' }];
  return {
    name: `small-${i}`,
    tasks,
    pipes: [
      { source: { filePattern: `pangu://local/bench/text-${i % TEXTS}` }, destination: { accessPoint: `${first}:input` } },
      ...shuffles,
      { source: { accessPoint: `${last}:output` }, destination: { filePattern: `pangu://local/bench/out/${i}` } },
    ],
  };
}

const wordCount = (map: object, reduce: object) => (): object => through({ map: { run: map }, reduce: { run: reduce, instances: 1 } });

export const SMALL_JOBS = {
  commands: wordCount({ command: ['tr', '-s', ' ', '\n'] }, { command: ['uniq', '-c'] }),
  /** Those of infra/examples. */
  modules: wordCount({ module: 'wordcount.ts#map' }, { module: 'wordcount.ts#reduce' }),
  awk: wordCount({ command: ['awk', '-f', 'map.awk'] }, { command: ['awk', '-f', 'reduce.awk'] }),
  imports: (): object => through({ hash: { run: { module: 'pangu://local/bench/hash.ts#map' } } }),
  sql: (): object => through({ count: { run: { sql: 'select count(*) from input' }, cache: false } }),
  sort: (): object => through({ sort: { run: { operator: 'sort' }, cache: false } }),
  instances: (): object => ({ name: 'instances', tasks: { work: { run: { command: ['true'] }, instances: 20 } } }),
  one: (): object => ({ name: 'one', tasks: { work: { run: { command: ['true'] } } } }),
};
