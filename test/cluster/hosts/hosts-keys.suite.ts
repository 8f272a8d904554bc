import { copyFile, mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { TestHosts } from '../../helpers/hosts.ts';

export function keysSuite(hosts: () => TestHosts): void {
  it('share their keys: a member of one host logs in at the second, and is revoked at the third', async () => {
    const [a, b, c] = hosts().all;
    const laptop = ['--dir', join(hosts().dir, 'laptop')];
    const { login } = JSON.parse(await a!.feitian('key', 'create', 'kim', '--team', 'keys', '--json'));
    expect(await c!.feitian('login', b!.address, ...login.slice(2), '--env', ...laptop)).toContain('export TEMPORAL_API_KEY=');
    await c!.feitian('fs', 'ls', '/teams/keys', ...laptop);
    // CI keeps only this file.
    const runner = await mkdtemp(join(hosts().dir, 'runner-'));
    await copyFile(join(laptop[1]!, 'login.json'), join(runner, 'login.json'));
    await c!.feitian('login', '--dir', runner);
    await c!.feitian('job', 'schedules', '--dir', runner);
    await c!.feitian('key', 'revoke', 'kim');
    expect((await c!.run(['login', ...laptop])).stderr).toContain('was revoked');
  });
}
