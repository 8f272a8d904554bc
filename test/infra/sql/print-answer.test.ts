import { afterEach, expect, test, vi } from 'vitest';
import { LocalFiles } from '../../../infra/cli/odps/local-files.ts';
import { type Odps, runStatement } from '../../../infra/cli/odps/print-answer.ts';
import type { StageProgress } from '../../../services/odps/contract.ts';

afterEach(() => vi.restoreAllMocks());

test('the stages of a large query come before its rows, and are not part of them', async () => {
  const printed: string[] = [];
  vi.spyOn(process.stdout, 'write').mockImplementation((text, ...rest) => {
    printed.push(String(text));
    (rest.at(-1) as (() => void) | undefined)?.();
    return true;
  });
  const stages = (done: number): StageProgress[] => [{ name: 's1', done, instances: 4 }];
  const bodies = [
    { rows: [], stages: stages(0) },
    { rows: [], stages: stages(4) },
    { columns: [{ name: 'city', type: 'VARCHAR' }], rows: [] },
    { rows: [['Paris']] },
  ];
  const call = Object.assign(
    (async function* () {
      for (const body of bodies) yield { body };
    })(),
    { reply: Promise.resolve({ command: 'SELECT', rows: 1, notes: [] }) },
  );
  const odps = { query: () => call } as unknown as Odps;
  const asking = { odps, files: new LocalFiles(odps, () => {}), format: 'csv' } as const;
  expect(await runStatement(asking, 'from cities', new AbortController().signal)).toBe(1);
  expect(printed.join('')).toBe('city\nParis\n');
});
