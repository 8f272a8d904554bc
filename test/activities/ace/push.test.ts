import { MockActivityEnvironment } from '@temporalio/testing';
import { expect, test } from 'vitest';
import { checkPusher, signedPush } from '../../../activities/ace/push-signature.ts';
import { createMeasureBuild, createRegisterBuild } from '../../../activities/ace/register-build.ts';
import type { AceServices } from '../../../activities/ace/services.ts';
import { type Push, pushSchema } from '../../../services/ace/contract.ts';
import { packagePath } from '../../../services/dayu/contract.ts';
import { PanguError } from '../../../services/pangu/contract.ts';
import {
  createGuard,
  createKeyPair,
  identityOf,
  issue,
  NO_REVOCATIONS,
  parseCapability,
  trustOf,
} from '../../../services/zhongkui/client.ts';

const push = pushSchema.parse({
  cluster: 'local',
  app: 'shop',
  version: 'v1',
  sources: 'pangu://local/s.tgz',
  descriptor: { name: 'shop' },
  rollout: {},
});

const issuer = { cluster: 'local', keyPair: createKeyPair() };
const pushers = {
  guard: createGuard({ cluster: 'local', trust: trustOf([issuer.keyPair]), revocations: NO_REVOCATIONS }),
  cluster: 'local',
};

async function signedWith(...capabilities: string[]): Promise<Push> {
  const holder = createKeyPair();
  const { token } = await issue(issuer, {
    name: 'user/alice',
    holder,
    capabilities: capabilities.map(parseCapability),
    ttlMs: 600_000,
  });
  return signedPush(identityOf({ keyPair: holder, token }), push);
}

test('a push counts only as it was signed, by somebody who may register releases', async () => {
  // Temporal sends it as JSON.
  const signed = JSON.parse(JSON.stringify(await signedWith('dayu://local/:write'))) as Push;
  await expect(checkPusher({ pushers }, signed)).resolves.toBeUndefined();
  await expect(checkPusher({ pushers }, push)).rejects.toMatchObject({ type: 'SubmitterUnknown' });
  await expect(checkPusher({ pushers }, { ...signed, release: 'printenv' })).rejects.toMatchObject({ type: 'SubmitterUnknown' });
  const other = await signedWith('dayu://local/:read');
  await expect(checkPusher({ pushers }, other)).rejects.toMatchObject({
    type: 'PermissionDenied',
    message: expect.stringContaining('user/alice may not write dayu://local/'),
  });
});

test('what a build has written becomes a release, also if the worker dies after it was moved', async () => {
  const files = new Map([['/.ace/builds/shop-v1/part-00000', Buffer.from('package')]]);
  const registered: object[] = [];
  const pangu = {
    createReadStream: (path: string) => [files.get(path)!],
    stat: async (path: string) => {
      if (!files.has(path)) throw new PanguError('ENOENT', path);
    },
    mkdir: async () => {},
    rename: async (from: string, to: string) => {
      files.set(to, files.get(from)!);
      files.delete(from);
    },
    rm: async () => {},
  };
  let dies = true;
  const registerRelease = async (release: object): Promise<void> => {
    if (dies) throw new Error('the worker was killed');
    registered.push(release);
  };
  const services = { pangu, dayuMaster: { registerRelease } } as unknown as AceServices;
  const environment = new MockActivityEnvironment();
  const built = await environment.run(createMeasureBuild(services), push);
  expect(built.bytes).toBe(7);
  const register = () => createRegisterBuild(services)({ push, ...built });
  await expect(register()).rejects.toThrow('the worker was killed');
  dies = false;
  await register();
  expect([...files.keys()]).toEqual([packagePath(built.digest)]);
  expect(registered).toEqual([{ descriptor: { name: 'shop' }, ...built }]);
});
