import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { register as registerKey } from '../../../../infra/cli/zhongkui/key.ts';
import { type Ran, runVerbs } from '../../cli-stage.ts';

describe('feitian key grant', () => {
  let dir: string;
  beforeEach(async () => {
    dir = await mkdtemp(join(tmpdir(), 'feitian-test-grant-'));
  });
  afterEach(() => rm(dir, { recursive: true, force: true }));

  const key = async (...args: string[]): Promise<Ran> => {
    const done = await runVerbs([registerKey], ['key', ...args, '--dir', dir]);
    expect(done).toMatchObject({ code: 0 });
    return done;
  };

  test('has examples in its help that work one after the other, and give what is needed to find the servers', async () => {
    for (const name of ['issuer', 'alice', 'bob']) await key('create', name);
    await writeFile(join(dir, 'bob.pub'), (await key('show', 'bob', '--public')).stdout);
    const { stdout } = await runVerbs([registerKey], ['key', 'grant', '--help']);
    const examples = [...stdout.matchAll(/\$ feitian key (grant .*)/g)].map((found) => found[1]!.split(' '));
    expect(examples).toHaveLength(2);
    for (const example of examples) {
      const { stdout, stderr } = await key(...example.map((word) => (/^[\w-]+\.(pub|token)$/.test(word) ? join(dir, word) : word)));
      expect(stdout + stderr).not.toContain('cannot find the servers');
    }
    await key('take', 'bob', join(dir, 'for-bob.token'));
    expect((await key('show', 'bob')).stdout).toMatch(/rights +pangu:\/\/local\/books\/shared:read\n +nuwa:\/\/local\/services:read/);
  });

  test('says so when a token finds no server', async () => {
    for (const name of ['issuer', 'alice']) await key('create', name);
    const hint = 'without nuwa://local/services:read it cannot find the servers of pangu';
    const granted = await key('grant', 'alice', 'pangu://local/a:read');
    expect(granted.stdout).toContain(hint);
    expect(JSON.parse((await key('grant', 'alice', 'pangu://local/a:read', '--json')).stdout).hint).toContain(hint);
    // What a pipe takes is the token alone.
    const piped = await key('grant', 'alice', 'pangu://local/a:read', '--out', '-');
    expect(piped.stdout).toMatch(/^\S+\n$/);
    expect(piped.stderr).toContain(hint);
    for (const enough of ['nuwa://local/:read', 'nuwa://local/services:read,write'])
      expect((await key('grant', 'alice', 'pangu://local/a:read', enough)).stdout).not.toContain(hint);
    expect((await key('grant', 'alice', 'nuwa://local/app:read')).stdout).not.toContain(hint);
  });
});
