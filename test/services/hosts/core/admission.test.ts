import { expect, it } from 'vitest';
import { judgeApplicant } from '../../../../services/hosts/core/admission.ts';

const member = (name: string, number: number) => ({ name, id: `id-${name}`, address: `10.0.0.${number}`, rack: name, joinedAtMs: 0 });
const facts = {
  members: [member('m', 1), member('dead', 2)],
  removed: [member('m-2', 3)],
  alive: new Set(['m']),
  version: '1.0.0',
  nowMs: 0,
};
const judge = (change: object) =>
  judgeApplicant({ id: 'new', name: 'm', isNameFixed: false, address: '10.0.0.9', version: '1.0.0', clockMs: 0, ...change }, facts);

it('numbers a name that a host has or had', () => {
  expect(judge({})).toMatchObject({ member: { name: 'm-3' }, isNew: true });
});

it('answers a repeated request with the same member', () => {
  expect(judge({ id: 'id-dead', address: '10.0.0.2' })).toEqual({ member: facts.members[1], isNew: false });
});

it('gives a replacement the address of the dead host, but not its name', () => {
  expect(judge({ name: 'dead', address: '10.0.0.2', replaces: 'dead' })).toMatchObject({
    member: { name: 'dead-2' },
    replaced: { name: 'dead' },
  });
});

it.each([
  [{ version: '0.9.0' }, 'the cluster runs 1.0.0'],
  [{ clockMs: -60_000 }, '60 s behind'],
  [{ id: 'id-m-2' }, 'was removed'],
  [{ id: 'id-dead' }, 'cannot change'],
  [{ address: '10.0.0.2' }, '--replace dead'],
  [{ replaces: 'm' }, 'm is running'],
  [{ replaces: 'typo' }, 'has no host typo'],
  [{ name: 'm-2', isNameFixed: true }, 'has or had'],
])('refuses %j', (change, reason) => {
  expect(judge(change)).toEqual({ refusal: expect.stringContaining(reason) });
});
