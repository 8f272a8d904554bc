import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { bypassProxyFor, clearPostgresVariables } from '../../infra/directory/foreign-settings.ts';
import { pinNamespace } from '../../infra/temporal-server/dev-server.ts';

test('the addresses of a cluster are called without the proxy of the environment, and its exceptions stay', () => {
  const env: Record<string, string> = { https_proxy: 'http://proxy:3128', NO_PROXY: '.corp, 10.0.0.1', no_grpc_proxy: 'temporal' };
  bypassProxyFor(['10.77.0.1:20500', 'tls://m2:20500', 'http://[fd00::1]:9000'], env);
  bypassProxyFor(['m2:2181'], env);
  const all = '.corp,10.0.0.1,temporal,localhost,127.0.0.1,::1,10.77.0.1,m2,fd00::1';
  expect(env).toEqual({ https_proxy: 'http://proxy:3128', no_proxy: all, NO_PROXY: all, no_grpc_proxy: all });
});

test('an environment without a proxy stays as it is', () => {
  const env = { HTTP_PROXY: '', PATH: '/bin' };
  bypassProxyFor(['10.77.0.1:20500'], env);
  expect(env).toEqual({ HTTP_PROXY: '', PATH: '/bin' });
});

test('settings for other Postgres servers are forgotten', () => {
  const env = { PGSSLMODE: 'require', PGIDLE_TIMEOUT: '1', PATH: '/bin' };
  clearPostgresVariables(env);
  expect(env).toEqual({ PATH: '/bin' });
});

test('a cluster keeps the namespace of its jobs when another one is set later', () => {
  const directory = mkdtempSync(join(tmpdir(), 'feitian-test-namespace-'));
  try {
    const [file, other] = [join(directory, 'a'), join(directory, 'b')];
    expect(pinNamespace(file, undefined)).toBe('default');
    expect(pinNamespace(file, 'production')).toBe('default');
    expect(pinNamespace(other, 'mine')).toBe('mine');
    expect(pinNamespace(other, undefined)).toBe('mine');
  } finally {
    rmSync(directory, { recursive: true });
  }
});
