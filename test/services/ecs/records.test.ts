import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { GUEST_RECORDS_PATH } from '../../../services/ecs/contract.ts';
import { freeAddress } from '../../../services/ecs/core/addresses.ts';
import { Guests } from '../../../services/ecs/records.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { guestOf } from './core/records.ts';

let cluster: PanguCluster;
let machines: Guests;
beforeAll(async () => {
  cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }] });
  machines = new Guests(cluster.cluster.nuwa);
});
beforeEach(() => cluster.cluster.nuwa.delete('/dayu/ecs', { recursive: true }).catch(() => {}));
afterAll(() => cluster.stop());

const add = (name: string) =>
  machines.admit((all) => [guestOf(name, { address: freeAddress(new Set(all.map(({ address }) => address))) })]);

test('guests that are made at the same time get different addresses, and together keep the quota', async () => {
  await machines.changeQuotas(() => ({ default: { machines: 5 } }));
  const ends = await Promise.allSettled([...'abcdefgh'].map(add));
  expect(ends.flatMap((end) => (end.status === 'rejected' ? [end.reason.code] : []))).toEqual(Array(3).fill('QuotaExceeded'));
  expect(new Set((await machines.list()).map(({ address }) => address)).size).toBe(5);
});

test('changes at the same time are all kept', async () => {
  const [machine] = await add('dev');
  await Promise.all(Array.from({ length: 10 }, () => machines.update(machine!, ({ cpu }) => ({ cpu: cpu + 1 }))));
  expect(await machines.get('dev')).toMatchObject({ cpu: 11, revision: 11 });
});

test('a change keeps the fields of later versions', async () => {
  const machine = { ...guestOf('dev'), gpu: 1 };
  await cluster.cluster.nuwa.create(`${GUEST_RECORDS_PATH}/dev`, Buffer.from(JSON.stringify(machine)), { parents: true });
  await machines.update(machine, () => ({ owner: 'x' }));
  expect(await machines.get('dev')).toMatchObject({ gpu: 1, owner: 'x' });
});

test('the keeper of a removed guest cannot change a later one with its name', async () => {
  await add('dev');
  const earlier = { name: 'dev', id: 'other' };
  await expect(machines.update(earlier, () => ({ owner: 'x' }))).rejects.toThrow('UnknownMachine');
  await machines.remove(earlier);
  expect((await machines.get('dev')).owner).toBeUndefined();
});
