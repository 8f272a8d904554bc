import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { withStandardError } from '../../../../services/fuxi/runner/failures.ts';

test.each([
  [`node -e 'throw new TypeError("no price")'`, 'TypeError: no price'],
  [`node -e 'throw "no price"'`, 'no price'],
  [`node -e 'require("./absent")'`, "Error: Cannot find module './absent'"],
  [`node -e 'fs.readFileSync("absent")'`, "Error: ENOENT: no such file or directory, open 'absent'"],
  [String.raw`python3 -c 'raise ValueError("has NaN\nSee the manual")'`, 'ValueError: has NaN'],
  [`echo deprecated >&2; python3 -c '{}["price"]' 2>&1`, "KeyError: 'price'"],
  ['echo error: 0.3; echo no table >&2', 'no table'],
  ['{ echo OSError: retrying; seq 20; echo no table; } >&2', 'no table'],
  ['echo " indented" >&2', ' indented'],
])('the failure of %s begins with its error', (script, error) => {
  const { stderr, stdout } = spawnSync('sh', ['-c', script], { encoding: 'utf8', env: { PATH: process.env.PATH } });
  expect(withStandardError('ProgramFailed', 'failed', stderr, {}, stdout).reason.split('\n')[0]).toBe(`failed: ${error}`);
});
