import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { newId } from '../../services/base/ids.ts';
import type { TestCluster } from './cluster.ts';

/** Shorthands for tests of tasks on files. */
export function fileJobs(cluster: () => TestCluster) {
  return {
    /** A local file, in the variable CALLS, to which programs append a line for each call. */
    callLog() {
      const path = join(cluster().dir, newId('calls'));
      const all = (): string[] => readFileSync(path, { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1);
      let taken = 0;
      return {
        path,
        env: { CALLS: path },
        all,
        takeNew: (): string[] =>
          all()
            .slice(taken, (taken = all().length))
            .sort(),
      };
    },
    async putAll(directory: string, files: Record<string, string>): Promise<void> {
      for (const [name, text] of Object.entries(files)) await cluster().pangu.writeFile(`${directory}/${name}`, text, { parents: true });
    },
    async readAll(directory: string): Promise<Record<string, string>> {
      const { pangu } = cluster();
      const files = (await pangu.glob(`${directory}/**`)).map(async ({ path }) => [
        path.slice(directory.length + 1),
        String(await pangu.readFile(path)),
      ]);
      return Object.fromEntries(await Promise.all(files));
    },
  };
}

/** Programs that write each file in capitals to `out`, and return its name and length. A file says how its call fails, and PAUSE how long it takes. */
export const SHOUT_FILES = {
  'shout.py': `import os, time
def shout(table, out):
    for file in table.to_pylist():
        with open(os.environ['CALLS'], 'a') as log: log.write(file['name'] + '\\n')
        time.sleep(float(os.environ.get('PAUSE', 0)))
        text = open(file['path']).read()
        (out / file['name']).parent.mkdir(parents=True, exist_ok=True)
        (out / file['name']).write_text(text.upper())
        yield {'name': file['name'], 'length': len(text)}
        if text == 'bad': raise ValueError('unreadable')
        if text == 'crash': os.kill(os.getpid(), 9)
`,
  'shout.mjs': `import fs from 'node:fs';
import { dirname, join } from 'node:path';
export async function* shout(rows, { out }) {
  for (const { name, path } of rows) {
    fs.appendFileSync(process.env.CALLS, name + '\\n');
    await new Promise((resolve) => setTimeout(resolve, 1000 * (process.env.PAUSE ?? 0)));
    const text = fs.readFileSync(path, 'utf8');
    fs.mkdirSync(dirname(join(out, name)), { recursive: true });
    fs.writeFileSync(join(out, name), text.toUpperCase());
    yield { name, length: text.length };
    if (text === 'bad') throw new Error('unreadable');
    if (text === 'crash') process.kill(process.pid, 9);
  }
}`,
  'command.py': `import csv, json, os, pathlib, sys, types
from shout import shout
for row in shout(types.SimpleNamespace(to_pylist=lambda: csv.DictReader(sys.stdin)), pathlib.Path(os.environ['FEITIAN_OUT'])):
    print(json.dumps(row), flush=True)
`,
};

export const SHOUTERS = {
  python: { python: 'shout.py#shout' },
  typescript: { typescript: 'shout.mjs#shout' },
  command: { command: ['python3', 'command.py'], stdin: 'csv', stdout: 'json' },
};

/** What a plain loop over the files gives. */
export function shouted(files: Record<string, string>): { files: Record<string, string>; rows: { name: string; length: number }[] } {
  const good = Object.entries(files)
    .filter(([, text]) => text !== 'bad' && text !== 'crash')
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return {
    files: Object.fromEntries(good.map(([name, text]) => [name, text.toUpperCase()])),
    rows: good.map(([name, { length }]) => ({ name, length })),
  };
}
