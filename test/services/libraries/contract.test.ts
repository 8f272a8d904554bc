import { expect, test } from 'vitest';
import { requirementsSchema } from '../../../services/libraries/contract.ts';

test.each([
  'pandas',
  'pandas==2.3',
  'ruamel.yaml >= 0.18, < 1',
  'requests[socks, security]~=2.32',
  'torch==2.4.*',
  'tomli; python_version < "3.11"',
  'shop @ https://example.com/shop-1.0-py3-none-any.whl#sha256=00',
  'shop @ git+https://example.com/shop.git@v1',
])('%s is a requirement', (text) => {
  expect(requirementsSchema.parse([text])).toEqual([text]);
});

test.each([
  '',
  '-r other.txt',
  '--index-url https://example.com',
  'pandas --hash=sha256:00',
  'pandas; os_name == "posix" --pre',
  'pandas\n--no-index',
  'pandas numpy',
  'pandas=2.3',
  'lodash@4',
  './shop',
  'shop-1.0-py3-none-any.whl',
  'requirements.txt',
  'shop @ file:///shop',
])('%j is refused as a requirement', (text) => {
  expect(requirementsSchema.safeParse([text]).error?.issues[0]?.message).toContain(`${JSON.stringify(text)} is not a requirement`);
});
