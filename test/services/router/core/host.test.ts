import { describe, expect, test } from 'vitest';
import { servicesNamedBy, targetOf } from '../../../../services/router/core/host.ts';

describe('a host name', () => {
  test.each([
    ['shop.localhost', [{ application: 'shop' }]],
    ['Shop.Localhost:8080', [{ application: 'shop' }]],
    ['shop', [{ application: 'shop' }]],
    ['api.shop.localhost', [{ application: 'shop', role: 'api' }, { application: 'api' }]],
    ['shop.example.com', [{ application: 'example', role: 'shop' }, { application: 'shop' }]],
    ['', [{ application: '' }]],
  ])('%s can stand for %j', (host, wanted) => {
    expect(servicesNamedBy(host)).toEqual(wanted);
  });
});

describe('the target of a request', () => {
  test.each([
    ['/a?b=c', 'shop.localhost', { host: 'shop.localhost', path: '/a?b=c' }],
    ['//other/a', 'shop.localhost', { host: 'shop.localhost', path: '//other/a' }],
    ['http://other:80/a?b', 'shop.localhost', { host: 'other:80', path: '/a?b' }],
    ['HTTP://other', 'shop.localhost', { host: 'other', path: '/' }],
    ['http://other?b', 'shop.localhost', { host: 'other', path: '/?b' }],
    ['*', undefined, { host: '', path: '*' }],
  ])('%s with host %s', (url, host, target) => {
    expect(targetOf(url, host)).toEqual(target);
  });
});
