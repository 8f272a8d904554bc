import { expect, it } from 'vitest';
import { directoryOf, filesToCarry } from '../../../../../services/fuxi/core/plan/carried-files.ts';

const MIB = 1 << 20;
const keptFile = (run: number, size: number) => ({ path: `/.fuxi/kept/default/job/run${run}.task/00000.1`, size });

it('carries no small table, and no file outside the kept outputs', () => {
  expect(filesToCarry([keptFile(0, MIB)])).toEqual([]);
  expect(filesToCarry([{ path: '/published/part-00000', size: 100 * MIB }])).toEqual([]);
});

it('bounds the directories of a thousand runs, and copies each new row only a few times', () => {
  let [files, copied] = [[keptFile(0, 10_000 * MIB)], 0];
  for (let run = 1; run <= 1_000; run++) {
    const carried = filesToCarry(files);
    const rest = files.filter((file) => !carried.includes(file)).reduce((sum, { size }) => sum + size, 0);
    copied += rest;
    files = [...carried, keptFile(run, MIB + rest)];
    expect(new Set(files.map(directoryOf)).size).toBeLessThanOrEqual(16);
  }
  expect(copied / (1_000 * MIB)).toBeLessThan(10);
});
