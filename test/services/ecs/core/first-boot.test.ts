import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import type { Guest } from '../../../../services/ecs/contract.ts';
import { cloudInitFilesOf, containerScriptOf } from '../../../../services/ecs/core/first-boot.ts';
import { lacksLinux } from '../../../helpers/requirements.ts';
import { guestOf } from './records.ts';

const ODD_KEY = `ssh-ed25519 AAAAown it's "$(touch /etc/run)" \`x\` %s \\n #: 飞天`;
const keysOf = (name: string) => ({
  host: { private: `begin\n${name}\nend\n`, public: `ssh-ed25519 AAAAhost${name} host` },
  login: { private: 'secret', public: `ssh-ed25519 AAAAlogin${name} feitian-machine` },
});

test('the seed has the keys as they were given, and not the private login key', () => {
  const seed = cloudInitFilesOf(guestOf('dev', { keys: [ODD_KEY] }), keysOf('dev'));
  expect(parse(seed['user-data']!).users[0].ssh_authorized_keys).toEqual([keysOf('dev').login.public, ODD_KEY]);
  expect(JSON.stringify(seed)).not.toContain('secret');
});

test.skipIf(lacksLinux())("a container is set up once, and its clone anew, without the source's login", async () => {
  const root = await mkdtemp(join(tmpdir(), 'feitian-test-boot-'));
  onTestFinished(() => rm(root, { recursive: true }));
  await mkdir(join(root, 'etc'));
  const boot = (machine: Guest): unknown => {
    const script = containerScriptOf(machine, keysOf(machine.name)).replace(/^exec .*/m, '');
    return execFileSync('sh', ['-c', script.replace(/(?<=[ >])\/(?=(etc|run|root)\/(?!run))/g, `${root}/`)]);
  };
  const read = (path: string): Promise<string> => readFile(join(root, path), 'utf8');
  const logins = async () => (await read('root/.ssh/authorized_keys')).split('\n').filter(Boolean);

  boot(guestOf('dev', { keys: [ODD_KEY] }));
  boot(guestOf('dev', { keys: [ODD_KEY] }));
  expect(await logins()).toEqual([keysOf('dev').login.public, ODD_KEY]);
  const id = await read('etc/machine-id');
  expect(id).toMatch(/^[0-9a-f]{32}\n$/);

  boot(guestOf('copy'));
  expect(await logins()).toEqual([ODD_KEY, keysOf('copy').login.public]);
  expect(await read('etc/ssh/ssh_host_ed25519_key')).toBe(keysOf('copy').host.private);
  expect(await read('etc/hosts')).toBe('127.0.0.1 localhost\n127.0.1.1 copy\n');
  expect(await read('etc/machine-id')).not.toBe(id);
});
