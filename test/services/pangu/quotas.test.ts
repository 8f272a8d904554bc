import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { startPanguWriter } from '../../helpers/pangu-writer.ts';

/** Bytes of logs and random files are acknowledged without a call to a master; a quota holds them all the same. */
const EDQUOT = expect.objectContaining({ code: 'EDQUOT' });

let cluster: PanguCluster;
let pangu: PanguClient;
let directory: string;
let tests = 0;
beforeAll(async () => {
  cluster = await startPanguCluster();
  pangu = cluster.pangu;
});
afterAll(() => cluster?.stop());

async function limited(bytes: number): Promise<void> {
  directory = `/q${++tests}`;
  await pangu.mkdir(directory);
  await pangu.setQuota(directory, { bytes });
}
const usedBytes = async (): Promise<number> => (await pangu.quotas(directory))[0]!.bytes;

describe('a file that cannot be closed, as it would go over a quota', () => {
  it('is let go of: it can be opened again, with what was synced, and a new one of which nothing was is gone', async () => {
    await limited(1_000);
    const path = `${directory}/f`;
    await pangu.writeFile(path, 'kept ');
    const file = await pangu.open(path, 'a');
    await file.write(Buffer.from('synced'));
    await file.sync();
    await file.write(Buffer.alloc(2_000));
    await expect(file.close()).rejects.toEqual(EDQUOT);
    await expect(file.close()).rejects.toEqual(EDQUOT);
    await file.abort();
    const again = await pangu.open(path, 'a');
    await again.close();
    expect((await pangu.readFile(path)).toString()).toBe('kept synced');
    const other = await pangu.open(`${directory}/new`, 'wx');
    await other.write(Buffer.alloc(2_000));
    await expect(other.close()).rejects.toEqual(EDQUOT);
    await expect(pangu.stat(`${directory}/new`)).rejects.toMatchObject({ code: 'ENOENT' });
  });
});

describe('a random file below a quota', () => {
  it('refuses the write that goes over, and is closed with all that was acknowledged', async () => {
    await limited(10_000);
    const file = await pangu.open(`${directory}/f`, 'wx', { kind: 'random' });
    await file.pwrite(0, Buffer.alloc(4_000, 'a'));
    await expect(file.pwrite(4_000, Buffer.alloc(9_000))).rejects.toEqual(EDQUOT);
    await expect(file.truncate(10_001)).rejects.toEqual(EDQUOT);
    await file.pwrite(4_000, Buffer.alloc(6_000, 'b'));
    await expect(file.pwrite(10_000, Buffer.from('x'))).rejects.toEqual(EDQUOT);
    await file.pwrite(9_999, Buffer.from('c'));
    expect(await file.close()).toMatchObject({ size: 10_000, state: 'closed' });
    expect((await pangu.readFile(`${directory}/f`)).equals(Buffer.from(`${'a'.repeat(4_000)}${'b'.repeat(5_999)}c`))).toBe(true);
    const again = await pangu.open(`${directory}/f`, 'r+');
    await expect(again.pwrite(9_999, Buffer.from('xy'))).rejects.toEqual(EDQUOT);
    await again.truncate(100);
    await again.close();
    expect(await usedBytes()).toBe(100);
  });

  it('of mode w is refused where it goes over as well, and when others took the space meanwhile', async () => {
    await limited(10_000);
    const file = await pangu.open(`${directory}/w`, 'w', { kind: 'random' });
    await file.pwrite(0, Buffer.alloc(8_000));
    await expect(file.pwrite(0, Buffer.alloc(10_001))).rejects.toEqual(EDQUOT);
    await pangu.writeFile(`${directory}/other`, Buffer.alloc(5_000));
    await expect(file.close()).rejects.toEqual(EDQUOT);
    expect(await usedBytes()).toBe(5_000);
  });

  it('keeps what was acknowledged before the quota came, and grows no more', async () => {
    await limited(1_000_000);
    const file = await pangu.open(`${directory}/early`, 'wx', { kind: 'random' });
    await file.pwrite(0, Buffer.alloc(50_000));
    await pangu.setQuota(directory, { bytes: 10_000 });
    await file.sync();
    await expect(file.pwrite(200_000, Buffer.from('x'))).rejects.toEqual(EDQUOT);
    expect((await file.close()).size).toBe(50_000);
    expect(await usedBytes()).toBe(50_000);
  });
});

describe('a random file whose writer vanishes', () => {
  it('is closed with all that was acknowledged, also where that is more than a quota that came meanwhile', async () => {
    directory = `/q${++tests}`;
    await pangu.mkdir(directory);
    const writer = await startPanguWriter(cluster.nuwaAddress);
    const file = { path: `${directory}/f` };
    await writer.tell({ ...file, what: 'open', mode: 'wx', options: { kind: 'random' } });
    await writer.tell({ ...file, what: 'pwrite', position: 0, text: 'x'.repeat(50_000) });
    await pangu.setQuota(directory, { bytes: 10_000 });
    await writer.kill();
    await expect.poll(() => pangu.stat(file.path)).toMatchObject({ state: 'closed', size: 50_000 });
    expect(await usedBytes()).toBe(50_000);
  });
});

describe('a log below a quota', () => {
  it('takes as many records as fit, and says EDQUOT for each of the others', async () => {
    await limited(10_000);
    const logs = await Promise.all([1, 2, 3].map(() => pangu.openLog(`${directory}/log`)));
    const results = await Promise.allSettled(Array.from({ length: 300 }, (_, i) => logs[i % 3]!.append(`${i}`.padEnd(100))));
    const refusals = results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
    expect(refusals).toEqual(refusals.map(() => EDQUOT));
    expect(refusals.length).toBe(200);
    expect((await pangu.readFile(`${directory}/log`)).length).toBe(10_000);
    expect(await usedBytes()).toBe(10_000);
    await Promise.all(logs.map((log) => log.close()));
  });

  it('holds to one that came after it', async () => {
    directory = `/q${++tests}`;
    const log = await pangu.openLog(`${directory}/log`, { parents: true });
    await log.append('x'.repeat(900));
    await pangu.setQuota(directory, { bytes: 1_000 });
    expect(await usedBytes()).toBe(900);
    await expect(log.append('y'.repeat(101))).rejects.toEqual(EDQUOT);
    expect(await log.append('z'.repeat(100))).toEqual({ offset: 900 });
    await log.close();
  });
});
