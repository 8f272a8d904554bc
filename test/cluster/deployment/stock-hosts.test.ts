/** Three stock hosts with small disks, one of them with ufw. Each test builds on the one before. */
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { HOST_DIR_DEFAULT } from '../../../infra/directory/host-file.ts';
import { spaceForFiles } from '../../../services/base/disk-reserve.ts';
import { eventually } from '../../helpers/eventually.ts';
import { lacksStockHosts, type StockHost } from '../../helpers/stock-host.ts';
import { addMember, STOCK_MS_MAX, useStockHosts } from '../../helpers/stock-hosts.ts';

const MIB = 2 ** 20;
const WAIT_MS = 300_000;

describe.skipIf(lacksStockHosts())('three stock hosts', { timeout: STOCK_MS_MAX }, () => {
  const hosts = useStockHosts('bookworm');
  let [m1, m2, m3] = [] as unknown as [StockHost, StockHost, StockHost];
  const onAll = (commands: string) => Promise.all([m1, m2, m3].map((host) => host.type(commands)));
  const status = (host: StockHost) => host.type('feitian status 2>&1 || true');
  const untilWhole = () =>
    eventually(async () => expect(await status(m2)).toContain('3 hosts; survives the loss of any one'), WAIT_MS, 10_000);
  async function spaceOn(host: StockHost): Promise<number> {
    const [free, total, block] = (await host.type(`stat -f -c '%a %b %S' ${HOST_DIR_DEFAULT}`)).split(' ').map(Number);
    return spaceForFiles({ freeBytes: free! * block!, totalBytes: total! * block! });
  }

  beforeAll(async () => {
    m1 = await hosts.addWithFeitian();
    await m1.powerOff();
    [m2, m3] = [await hosts.add(m1), await hosts.add(m1)];
    for (const host of [m1, m2, m3]) {
      await host.addDisk(HOST_DIR_DEFAULT, '6G');
      await host.boot();
    }
    await m2.type('apt-get install -y --no-install-recommends ufw; ufw --force enable');
  }, STOCK_MS_MAX);
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.log(...(await onAll(`tail -n 8 ${HOST_DIR_DEFAULT}/logs/*.log | cut -c 1-400 || true`)));
  });

  test('join once the rules that it prints are added', async () => {
    const join = /feitian join .*/.exec(await m1.type(`feitian init --address ${m1.address}`))![0];
    for (const host of [m2, m3]) {
      const refusal = await host.type(join).then(() => 'it has joined', String);
      expect(refusal).toContain('a firewall blocks connections');
      expect(await host.type(`ls ${HOST_DIR_DEFAULT}`)).toBe('lost+found\n');
      await m2.type(refusal.match(/ufw allow .*/g)!.join('\n'));
      await host.type(join);
    }
    await untilWhole();
    expect(await m3.type('feitian token --revoke')).toContain('Join tokens revoked: 1');
  });

  test("keep answering when a member has filled their disks, and take files again after the member's deletion", async () => {
    await addMember(m2, 'ann', 'sales');
    for (const host of [m1, m2, m3]) await host.type(`fallocate -l ${(await spaceOn(host)) - 220 * MIB} ${HOST_DIR_DEFAULT}/other`);
    await m2.type('head -c 100M /dev/urandom > upload', 'ann');
    const uploads = 'for i in 1 2 3 4 5 6 7 8; do feitian fs put upload /teams/sales/part-$i; done';
    await expect(m2.type(uploads, 'ann')).rejects.toThrow('ENOSPC');
    expect(await status(m1)).toMatch(/3 hosts.*its disk has only/s);
    expect(await m1.type("feitian sql --csv -e 'select 6 * 7 as n'")).toBe('n\n42\n');

    await m2.type("feitian fs rm '/teams/sales/part-*'; feitian fs trash empty", 'ann');
    for (const host of [m1, m2, m3]) await eventually(async () => expect(await spaceOn(host)).toBeGreaterThan(150 * MIB), WAIT_MS, 1_000);
    await eventually(() => m2.type('feitian fs put upload /teams/sales/kept', 'ann'));
  });

  test('say that something else has filled their disks, and recover as the manual says', async () => {
    await onAll(`cd ${HOST_DIR_DEFAULT}; for size in 1M 1k; do dd if=/dev/zero of=other-$size bs=$size || true; done`);
    await m1.type('timeout 20 feitian fs mkdir /while-full || true');
    expect(await status(m1)).toContain('m1: its disk is full');

    await onAll(`rm ${HOST_DIR_DEFAULT}/ballast; systemctl restart feitian-host`);
    await eventually(() => m2.type('feitian fs cat /teams/sales/kept | cmp - upload', 'ann'), WAIT_MS, 10_000);
    await onAll(`rm ${HOST_DIR_DEFAULT}/other*`);
    await untilWhole();
    await eventually(() => m2.type('feitian job init last-$$; feitian job submit last-$$/job.yaml --wait', 'ann'), WAIT_MS, 10_000);
  });
});
