import { expect, test } from 'vitest';
import { omittedSecretsWarning } from '../../infra/cli/ace/omitted-secrets.ts';
import type { Application } from '../../services/dayu/contract.ts';

const appWith = (secrets?: Record<string, string>): Application =>
  ({ application: 'shop', configuration: { version: 1, values: { A: 'plain' }, secrets } }) as unknown as Application;

test('a job for an app names the secrets that it does not get, and never their values', () => {
  expect(omittedSecretsWarning(appWith({ KEY: 'sealed-1', API: 'sealed-2' }), 'building')).toBe(
    'building without the secrets of shop: API, KEY',
  );
  expect(omittedSecretsWarning(appWith(), 'building')).toBeUndefined();
});
