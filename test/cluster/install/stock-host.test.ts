/** Follows the manual on a host that has only what it lists. Each test builds on the one before. */
import { execFileSync } from 'node:child_process';
import { beforeAll, describe, expect, test } from 'vitest';
import { HOST_DIR_DEFAULT } from '../../../infra/directory/host-file.ts';
import { lacksStockHosts, type StockHost } from '../../helpers/stock-host.ts';
import { addMember, commandsOf, STOCK_MS_MAX, useStockHosts } from '../../helpers/stock-hosts.ts';
import { ROOT } from '../../runner/paths.ts';

const INIT = 'feitian init --address 10.77.0.1';

describe.skipIf(lacksStockHosts()).each(['bookworm', 'trixie'] as const)('on Debian %s', { timeout: STOCK_MS_MAX }, (debian) => {
  const hosts = useStockHosts(debian);
  let host: StockHost;
  beforeAll(async () => {
    host = await hosts.addWithFeitian();
  }, STOCK_MS_MAX);

  test('the demo runs for a user who is not root', async () => {
    host.write('/opt/source.tar', execFileSync('git', ['archive', 'HEAD'], { cwd: ROOT, maxBuffer: 2 ** 30 }));
    await host.type('useradd --create-home --shell /bin/bash dev');
    expect(await host.type('mkdir feitian; cd feitian; tar xf /opt/source.tar; npm run demo', 'dev')).toMatch(/words, equal/);
  });

  test('init makes a working host', async () => {
    expect(await host.type(INIT)).toContain('m1 is ready');
    expect(await host.type('feitian status')).toContain('1 host');
  });

  test('a member logs in, and runs her first job', async () => {
    await addMember(host, 'ann', 'sales');
    const [create, submit] = (await commandsOf('first-job.md', 'Run a project')).split('\n');
    await host.type(`${create}\n${submit}`, 'ann');
    expect(await host.type("feitian fs cat '/teams/sales/out/first-job/*'", 'ann')).toBe('city,total,share\nLyon,15,0.75\nTurin,5,0.25\n');
  });

  test('her job has a user, a home and its own shared memory', async () => {
    const command = ['sh', '-ec', 'whoami; mkdir -p ~/.cache; touch ~/.cache/a /dev/shm/left'];
    host.write('/home/ann/own/job.json', JSON.stringify({ name: 'own', tasks: { own: { run: { command } } } }));
    await host.type('feitian job submit own/job.json --wait', 'ann');
    expect(await host.type('ls /dev/shm')).not.toContain('left');
  });

  test('a database serves TLS', async () => {
    await host.type('feitian rds create shop');
    expect(await host.type(`feitian rds psql shop -Atc 'show ssl'`)).toBe('on\n');
  });

  test('a backup is verified without a download', async () => {
    await host.disconnect();
    await host.type('feitian backup /backups; feitian backup /backups --verify');
  });

  test('a role that keeps ending ends the wait, and a repeated init takes new variables', async () => {
    await expect(host.type(`FEITIAN_OIDC_CLIENT_ID=feitian ${INIT}`)).rejects.toThrow(/gate keeps ending.*FEITIAN_OIDC_ISSUER/s);
    await host.type(`FEITIAN_OIDC_CLIENT_ID= POSTGRES_BIN_PATH=/opt/postgres ${INIT}`);
    const { processes } = JSON.parse(await host.type(`cat ${HOST_DIR_DEFAULT}/agent.json`));
    for (const { pid } of processes) expect(await host.type(`cat /proc/${pid}/environ`)).toContain('POSTGRES_BIN_PATH=/opt/postgres\0');
  });

  test('the host works after a reboot, and keeps its variables', async () => {
    await host.powerOff();
    await host.boot();
    await host.type(INIT);
    expect(await host.type('cat /proc/$(systemctl show -P MainPID feitian-host)/environ')).toContain('POSTGRES_BIN_PATH=/opt/postgres\0');
    expect(await host.type("feitian fs cat '/teams/sales/out/first-job/*'", 'ann')).toContain('Lyon,15');
  });
});
