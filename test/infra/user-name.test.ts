import { userInfo } from 'node:os';
import { afterEach, expect, test, vi } from 'vitest';
import { userName } from '../../infra/cli/shared/user-name.ts';

afterEach(() => vi.unstubAllEnvs());

test('without the variable USER, the system says who runs a command', () => {
  vi.stubEnv('USER', 'alice');
  expect(userName()).toBe('alice');
  vi.stubEnv('USER', undefined);
  expect(userName()).toBe(userInfo().username);
});
