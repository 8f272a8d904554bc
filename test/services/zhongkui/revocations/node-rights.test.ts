import { afterEach, expect, test } from 'vitest';
import { roleGrants } from '../../../../infra/roles/role-grants.ts';
import { encode } from '../../../../services/hosts/client.ts';
import { ALIVE_PATH, CONTROL_PATH, MEMBERS_PATH, REMOVED_PATH } from '../../../../services/hosts/contract.ts';
import { addition, markLeaving, readMembership, removal } from '../../../../services/hosts/membership.ts';
import type { Caller } from '../../../../services/kuafu/guard-contract.ts';
import type { Operation } from '../../../../services/nuwa/contract.ts';
import { revoke, revokeDelegated } from '../../../../services/zhongkui/client.ts';
import { REVOCATIONS_PATH } from '../../../../services/zhongkui/contract.ts';
import type { KeyWithToken } from '../../../../services/zhongkui/tokens/delegate.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { startGuardedNuwa } from '../../nuwa/guarded-server.ts';
import { Harness } from '../../nuwa/harness.ts';
import { can, challengeOf, credentialsOf, HOUR_MS } from '../stage.ts';

let harness = new Harness();
afterEach(async () => {
  await harness.close();
  harness = new Harness();
});

const DENIED = { code: 'PermissionDenied' };
const value = Buffer.from('{}');
const revocationOf = (of: string) => ({ of, reason: 'lost', expiresAtMs: Date.now() + HOUR_MS });

async function start() {
  const started = await startGuardedNuwa(harness);
  const { stage, guard, connect } = started;
  const nodeKey = await stage.issued({ name: 'service/one/tubo', capabilities: roleGrants('tubo', 'local') });
  const admit = async (key: KeyWithToken): Promise<Caller> => {
    const challenge = challengeOf();
    return await guard.admit(credentialsOf(key, challenge), challenge);
  };
  return { ...started, nodeKey, node: await connect(nodeKey), admit };
}

test('a node changes and deletes no revocation, and makes none of a key or of a token that it has not signed', async () => {
  const { admin, node, nodeKey, stage } = await start();
  const gone = await stage.issued();
  const good = await stage.issued();
  const attempt = await stage.delegated(nodeKey);
  await revoke(admin, revocationOf(gone.id));
  await revokeDelegated(node, attempt.token, 'killed');
  const before = (await admin.list(REVOCATIONS_PATH)).children;
  expect(before).toHaveLength(2);

  const operations: Operation[] = [
    { kind: 'delete', path: REVOCATIONS_PATH, recursive: true },
    ...before.flatMap(({ path }): Operation[] => [
      { kind: 'delete', path },
      { kind: 'set', path, value },
      { kind: 'create', path: `${path}/child`, value },
    ]),
    ...[good.id, good.keyPair.fingerprint, stage.issuerKey.fingerprint, `${good.keyPair.fingerprint}.${good.id}`].map(
      (name): Operation => ({ kind: 'create', path: `${REVOCATIONS_PATH}/${name}`, value }),
    ),
    { kind: 'create', path: `${REVOCATIONS_PATH}/${nodeKey.keyPair.fingerprint}.ends-with-its-session`, value, ephemeral: true },
  ];
  for (const operation of operations) {
    const { kind, path } = operation;
    const alone =
      kind === 'create' ? node.create(path, value, operation) : kind === 'set' ? node.set(path, value) : node.delete(path, operation);
    await expect(alone, `${kind} ${path}`).rejects.toMatchObject(DENIED);
    await expect(node.transact([{ kind: 'create', path: '/free', value }, operation]), `${kind} ${path}`).rejects.toMatchObject(DENIED);
  }
  expect((await admin.list(REVOCATIONS_PATH)).children).toEqual(before);
});

test('a node changes no membership, by which control hosts would revoke a host', async () => {
  const { admin, node, connectWith } = await start();
  const member = { name: 'm2', id: 'two', address: '10.0.0.2', rack: 'a', joinedAtMs: 0 };
  await admin.transact([addition(member), { kind: 'create', path: CONTROL_PATH, value: encode([]) }]);

  const operations: Operation[] = [
    ...removal(member),
    addition({ ...member, name: 'm3' }),
    { kind: 'create', path: REMOVED_PATH, value, ephemeral: true },
    { kind: 'set', path: `${MEMBERS_PATH}/m2`, value: encode({ ...member, isLeaving: true }) },
    { kind: 'set', path: CONTROL_PATH, value },
    ...['/dayu', '/dayu/hosts', MEMBERS_PATH].map((path): Operation => ({ kind: 'delete', path, recursive: true })),
  ];
  for (const operation of operations)
    await expect(node.transact([operation]), `${operation.kind} ${operation.path}`).rejects.toMatchObject(DENIED);

  await node.present(`${ALIVE_PATH}/m2`, value);
  expect(await readMembership(node)).toMatchObject({ members: [member], alive: new Set(['m2']), control: [] });
  await markLeaving(await connectWith(roleGrants('worker', 'local')), 'm2');
  expect((await readMembership(node)).members).toEqual([{ ...member, isLeaving: true }]);
});

test('a node cannot make the directory of revocations one that takes no entries', async () => {
  const { node } = await start();
  await expect(node.create(REVOCATIONS_PATH, value, { parents: true, ephemeral: true })).rejects.toMatchObject(DENIED);
});

test('a node revokes the token that it has delegated, and no other token with the same id', async () => {
  const { node, nodeKey, stage, admit } = await start();
  const otherNode = await stage.issued({ name: 'service/two/tubo', capabilities: roleGrants('tubo', 'local') });
  const user = await stage.issued();
  const own = await stage.delegated(nodeKey, { id: user.id });
  const foreign = await stage.delegated(otherNode, { id: user.id });
  const ending = await Promise.all([own, await stage.delegated(own)].map(admit));
  const staying = await Promise.all([nodeKey, user, foreign].map(admit));

  await expect(revokeDelegated(node, foreign.token, 'killed')).rejects.toMatchObject(DENIED);
  await revokeDelegated(node, own.token, 'killed');
  await revokeDelegated(node, own.token, 'killed again');
  for (const caller of ending) await eventually(() => expect(caller.ended()).toMatch(/killed$/));
  expect(staying.map((caller) => caller.ended())).toEqual([undefined, undefined, undefined]);
});

test('the worker, and a key with `admin` on the revocations, revoke any token', async () => {
  const { stage, nodeKey, admit, connectWith } = await start();
  for (const rights of [roleGrants('worker', 'local'), [can('zhongkui://local/revoked', 'write', 'admin')]]) {
    const attempt = await stage.delegated(nodeKey);
    const caller = await admit(attempt);
    await revoke(await connectWith(rights), revocationOf(attempt.id));
    await eventually(() => expect(caller.ended()).toMatch(/lost/));
  }
});
