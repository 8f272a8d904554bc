import { expect, test } from 'vitest';
import { findRowStart } from '../../../../services/datasets/core/csv-row-start.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';

const VALUES = ['', '7', 'plain', 'two\nlines', '\n', ',\n,', 'a,b\nc,d\ne,f\n', '"', '"a","b"\n"c","d"', 'ends\r\n', '\\'];

test('from any offset of a random file, it finds a true start of a row', () => {
  let [found, tries] = [0, 0];
  for (let seed = 0; seed < 100; seed++) {
    const random = seededRandom(seed);
    const values = ['x', ...VALUES.filter(() => random.next() < 0.3)];
    const form = { delimiter: ',', skip: 0, header: false, columns: [0, 1], ...(seed % 3 === 0 && { backslash: true as const }) };
    const written = (value: string): string =>
      /^\w*$/.test(value) && seed % 5 > 0 ? value : `"${form.backslash ? value.replace(/["\\]/g, '\\$&') : value.replaceAll('"', '""')}"`;
    const starts = new Set<number>();
    let text = '';
    while (text.length < 600) {
      text += `${[0, 1].map(() => written(values[random.int(values.length)]!))}${seed % 2 ? '\n' : '\r\n'}`;
      starts.add(text.length);
    }
    for (let offset = 0; offset < 300; offset++, tries++) {
      const start = findRowStart(Buffer.from(text.slice(offset, offset + 200)), form);
      if (start !== undefined && !starts.has(offset + start)) throw new Error(`seed ${seed}, offset ${offset}`);
      if (start !== undefined) found++;
    }
  }
  expect(found / tries).toBeGreaterThan(0.95);
});
