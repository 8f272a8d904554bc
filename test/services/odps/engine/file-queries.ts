import { afterAll, beforeAll } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import { type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

type Files = Record<string, Buffer | string>;

/** Starts an engine for the calling test file, and gives functions that query files with it. */
export function fileQueries() {
  let odps: EngineUnderTest;
  beforeAll(async () => {
    odps = await startEngine();
  });
  afterAll(() => odps?.stop());

  /** @returns the quoted path of the file, or of the directory of several */
  async function saved(files: Files): Promise<string> {
    const directory = `/${newId('book')}`;
    const names = Object.keys(files);
    for (const name of names) await odps.pangu.writeFile(`${directory}/${name}`, files[name]!, { parents: true });
    return `'pangu://test${directory}${names.length === 1 ? `/${names[0]}` : ''}'`;
  }

  async function ask(sql: string): Promise<{ columns: string[]; rows: string[]; notes: string }> {
    const session = await odps.engine.open(ROOT);
    try {
      const answer = await (await session.prepare(sql)).run([], new AbortController().signal);
      const rows: string[] = [];
      for await (const portion of answer.rows) rows.push(...portion.map((row) => row.map(String).join('|')));
      return { columns: answer.columns.map(({ name, type }) => `${name} ${type}`), rows, notes: (answer.notes ?? []).join('\n') };
    } finally {
      await session.close();
    }
  }

  const read = async (files: Files, options = '') =>
    ask(options ? `from read_csv(${await saved(files)}, ${options})` : `from ${await saved(files)}`);
  return { saved, ask, read };
}
