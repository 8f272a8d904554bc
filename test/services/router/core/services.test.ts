import { beforeEach, describe, expect, test } from 'vitest';
import { chooseInstance } from '../../../../services/router/core/choose.ts';
import { servicesNamedBy } from '../../../../services/router/core/host.ts';
import { type Instance, Services } from '../../../../services/router/core/services.ts';

let services: Services;
beforeEach(() => {
  services = new Services();
});

const at = (application: string, role: string, port: number, pid = 1) => ({
  ...{ application, role, version: '1.0.0' },
  ...{ host: '127.0.0.1', port, pid },
});
const found = (host: string): string | undefined => {
  const service = services.find(servicesNamedBy(host));
  return service && `${service.application} ${service.role} ${[...service.instances].map(({ port }) => port)}`;
};

describe('a service', () => {
  test('is found by its application, whose role web answers, or else the first one by name', () => {
    services.set('/a', at('shop', 'api', 1));
    services.set('/b', at('shop', 'web', 2));
    services.set('/c', at('mail', 'smtp', 3));
    services.set('/d', at('mail', 'imap', 4));
    expect(['shop.localhost', 'shop.example.com', 'mail.localhost', 'other.localhost'].map(found)).toEqual([
      'shop web 2',
      'shop web 2',
      'mail imap 4',
      undefined,
    ]);
  });

  test('is found by role and application, before an application with the name of the role', () => {
    services.set('/a', at('shop', 'api', 1));
    services.set('/b', at('api', 'web', 2));
    expect(['api.shop.localhost', 'api.localhost', 'api.example.com'].map(found)).toEqual(['shop api 1', 'api web 2', 'api web 2']);
  });

  test("of a team does not get the requests for another's application by the name of a role", () => {
    services = new Services((application) => (application === 'example' ? 'ads' : undefined));
    services.set('/a', at('example', 'shop', 1));
    expect(services.at('shop.example.org')?.application).toBe('example');
    services.set('/b', at('shop', 'web', 2));
    const hosts = ['shop.example.org', 'shop.example.localhost', 'shop.other.org'];
    expect(hosts.map((host) => services.at(host)?.application)).toEqual([undefined, 'example', 'shop']);
  });

  test('is still known when its instances have left, and has those that come', () => {
    services.set('/a', at('shop', 'web', 1));
    services.set('/a', undefined);
    expect(found('shop.localhost')).toBe('shop web ');
    services.set('/b', at('shop', 'web', 2));
    expect(found('shop.localhost')).toBe('shop web 2');
  });

  test('has a new instance when the process is another one, and the same one when nothing changed', () => {
    expect(services.set('/a', at('shop', 'web', 1))).toBe(true);
    const [first] = services.instances();
    expect(services.set('/a', at('shop', 'web', 1))).toBe(false);
    expect([...services.instances()]).toEqual([first]);
    expect(services.set('/a', at('shop', 'web', 1, 2))).toBe(true);
    expect([...services.instances()][0]).not.toBe(first);
  });
});

test('requests are split in services that come before and after the shares', () => {
  services.set('/a', at('shop', 'api', 1));
  services.setShares('shop', { '2.0.0': 100 });
  services.set('/b', at('shop', 'web', 2));
  for (const host of ['api.shop.x', 'shop.x']) expect(services.find(servicesNamedBy(host))?.split?.next()('2.0.0')).toBe(true);
  services.setShares('shop', undefined);
  for (const host of ['api.shop.x', 'shop.x']) expect(services.find(servicesNamedBy(host))).toMatchObject({ split: undefined });
});

describe('the instance for a request', () => {
  const instance = (port: number, more: Partial<Instance> = {}): Instance => ({
    ...at('shop', 'web', port),
    inFlight: 0,
    lastRequest: 0,
    failedAtMs: Number.NEGATIVE_INFINITY,
    ...more,
  });
  const chosen = (instances: Instance[], tried: Instance[] = []) =>
    chooseInstance({ instances: new Set(instances) }, { tried: new Set(tried) }, 10_000)?.port;

  test('has the fewest requests under way', () => {
    expect(chosen([instance(1, { inFlight: 2 }), instance(2, { inFlight: 1 }), instance(3, { inFlight: 3 })])).toBe(2);
  });

  test('has waited longest, if several have as many', () => {
    expect(chosen([instance(1, { lastRequest: 7 }), instance(2, { lastRequest: 5 }), instance(3, { lastRequest: 6 })])).toBe(2);
  });

  test('has not just failed, unless all have', () => {
    const [failed, busy] = [instance(1, { failedAtMs: 9_500 }), instance(2, { inFlight: 9 })];
    expect(chosen([failed, busy])).toBe(2);
    expect(chosen([failed])).toBe(1);
    expect(chosen([{ ...failed, failedAtMs: 8_000 }, busy])).toBe(1);
  });

  test('has the version that should get it, if such an instance is healthy', () => {
    const isMeant = (version: string): boolean => version === '2.0.0';
    const [old, canary] = [instance(1), instance(2, { version: '2.0.0', inFlight: 9 })];
    const of = (instances: Instance[], tried: Instance[] = []) =>
      chooseInstance({ instances: new Set(instances) }, { tried: new Set(tried), isMeant }, 10_000)?.port;
    expect(of([old, canary])).toBe(2);
    expect(of([old])).toBe(1);
    expect(of([old, { ...canary, failedAtMs: 9_500 }])).toBe(1);
    expect(of([old, canary], [canary])).toBe(1);
  });

  test('has not been tried', () => {
    const [first, second] = [instance(1), instance(2)];
    expect(chosen([first, second], [first])).toBe(2);
    expect(chosen([first, second], [first, second])).toBeUndefined();
  });
});
