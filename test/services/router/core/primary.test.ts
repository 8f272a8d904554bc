import { expect, test } from 'vitest';
import { isNoLongerPrimary, tcpTargetsOf } from '../../../../services/router/core/primary.ts';
import { type Instance, Services } from '../../../../services/router/core/services.ts';

/** Notes what instances say, one after the other, such as `a+`: a is the primary; `a-`: it is not; `a`: it says nothing; `a!`: it has left. */
function after(...said: string[]) {
  const services = new Services();
  const connected = new Map<string, Instance>();
  for (const [name, sign] of said.map((each) => [each[0]!, each[1]] as const)) {
    const isPrimary = sign === undefined ? undefined : sign === '+';
    const registered = { application: 'orders', role: 'sql', version: '1', host: name, port: 1, pid: 1, isPrimary };
    services.set(`/${name}`, sign === '!' ? undefined : registered);
    for (const instance of services.instances()) connected.set(instance.host, instance);
  }
  const service = services.find([{ application: 'orders', role: 'sql' }])!;
  return {
    open: [...tcpTargetsOf(service)].map(({ host }) => host).join(''),
    replaced: [...connected.values()]
      .filter((instance) => isNoLongerPrimary(instance, service))
      .map(({ host }) => host)
      .join(''),
  };
}

test.each<[string, string[], string, string]>([
  ['nobody says anything', ['a', 'b'], 'ab', ''],
  ['one is the primary', ['a', 'b+', 'c-'], 'b', 'ac'],
  ['two are, for a moment', ['a+', 'b-', 'b+'], 'b', 'a'],
  ['the first one is again', ['a+', 'b+', 'a-', 'a+'], 'a', 'b'],
  ['none is, for a moment', ['a+', 'b-', 'a-'], '', 'ab'],
  ['the primary has left', ['a+', 'b-', 'a!'], '', 'b'],
  ['the same process is registered again', ['a+', 'a!', 'a+'], 'a', ''],
])('if %s, connections go to the right instances', (_, said, open, replaced) => {
  expect(after(...said)).toEqual({ open, replaced });
});
