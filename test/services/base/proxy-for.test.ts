import { expect, test } from 'vitest';
import { proxyFor, proxyVariables } from '../../../services/base/proxy-for.ts';

test.each([
  ['https://a.test', { HTTPS_PROXY: 'http://s:1', http_proxy: 'http://p:1' }, 'http://s:1'],
  ['https://a.test', { https_proxy: '', HTTP_PROXY: 'p:1' }, 'http://p:1'],
  ['http://a.test', { https_proxy: 'http://s:1' }, undefined],
])('%s with %j uses %s', (url, env, proxy) => {
  expect(proxyFor(new URL(url), env)).toBe(proxy);
});

test.each([
  ['*,localhost', 'http://a.test', true],
  ['x.test, A.test', 'http://b.a.test', true],
  ['.a.test', 'http://a.test', true],
  ['*.a.test', 'http://b.a.test', true],
  ['a.test', 'http://ba.test', false],
  ['a.test:443', 'https://a.test', true],
  ['a.test:443', 'http://a.test', false],
  ['10.0.0.0/8', 'http://10.1.2.3:5000', true],
  ['10.0.0.0/8,10.0.0.0/99,x/1', 'http://11.1.2.3', false],
  ['2.3', 'http://10.1.2.3', false],
  ['::1', 'http://[::1]:1', true],
  ['[::1]:2', 'http://[::1]:1', false],
  ['fd00::/8', 'http://[fd00::1]', true],
  [',', 'http://a.test.', false],
])('with NO_PROXY=%s, %s is called directly: %s', (NO_PROXY, url, isDirect) => {
  expect(proxyFor(new URL(url), { http_proxy: 'http://p:1', NO_PROXY }) === undefined).toBe(isDirect);
});

test.each([
  [{ no_proxy: 'a.test' }, {}],
  [{ https_proxy: 'p:1', no_proxy: 'a.test, *' }, {}],
  [{ HTTP_PROXY: 'p:1' }, { http_proxy: 'p:1', https_proxy: 'p:1' }],
  [
    { https_proxy: 'p:1', NO_PROXY: '*.a.test, b.test:8443,[::1]:80,10.0.0.0/8' },
    { https_proxy: 'p:1', no_proxy: 'a.test,b.test,::1,10.0.0.0/8' },
  ],
])('with %j, Git and Python get %j in both spellings', (env, expected) => {
  const upper = Object.entries(expected).map(([name, value]) => [name.toUpperCase(), value]);
  expect(proxyVariables(env)).toEqual({ ...expected, ...Object.fromEntries(upper) });
});
