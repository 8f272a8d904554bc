import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'vitest';
import { RUN_SEED } from '../../../helpers/seeds.ts';
import { ROOT } from '../../../runner/paths.ts';
import { lacksPythonTables } from './table-tasks.ts';

const CHECK = `import random, pyarrow as pa
from python.intervals import UNIT_NANOS, _split, _text, to_texts
r = random.Random(${RUN_SEED})
for unit, nanos in UNIT_NANOS.items():
    counts = [0, -2**63, 2**63 - 1, *(r.randint(-999, 999) * 10**r.randrange(16) + r.choice([0, r.randrange(999)]) for _ in range(2000))]
    texts, has_nanoseconds = to_texts(pa.array([*counts, None], pa.duration(unit)))
    assert texts.to_pylist() == [*(_text(*_split(count * nanos)) for count in counts), None], unit
    assert has_nanoseconds == (unit == 'ns'), unit
    assert to_texts(pa.nulls(1, pa.duration(unit)))[1] is False`;

test.skipIf(lacksPythonTables())('a column of durations gets the texts of its single intervals', () => {
  execFileSync('python3', ['-B', '-c', CHECK], { cwd: join(ROOT, 'services/fuxi/functions') });
});
