import { randomBytes, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { rewriteStoredSecrets } from '../../../infra/connect/access-keys.ts';
import { findAnyCluster } from '../../../infra/directory/find-cluster.ts';
import { type Host, writeHost } from '../../../infra/directory/host-file.ts';
import { revokeHost, securityOf } from '../../../infra/hosts/keys/host-keys.ts';
import { rootsOf } from '../../../infra/hosts/keys/issue-certificates.ts';
import { memberTokenId, TOKEN_TTL_MS } from '../../../infra/hosts/keys/issue-tokens.ts';
import { maintainKeys } from '../../../infra/hosts/keys/maintain.ts';
import { certificateForName } from '../../../infra/hosts/keys/name-certificate.ts';
import { callControlHost } from '../../../infra/security/hosts/channel.ts';
import { readFiles } from '../../../infra/security/hosts/files.ts';
import { removeJoinTokens } from '../../../infra/security/hosts/invitation.ts';
import { logIn, refreshLogin, tryRefreshLogin } from '../../../infra/security/hosts/login.ts';
import { readEnrolment } from '../../../infra/security/hosts/own-keys.ts';
import { readRecord, writeRecord } from '../../../infra/security/hosts/records.ts';
import { changeKeys, pullKeys } from '../../../infra/security/hosts/shared-keys.ts';
import { memberRights } from '../../../infra/security/teams.ts';
import { newAccessKeyId, secretOf } from '../../../services/access-keys/secret.ts';
import { runProgram } from '../../../services/base/run-program.ts';
import { DAY_MS } from '../../../services/base/units.ts';
import { PORTS } from '../../../services/hosts/contract.ts';
import { hostKeysService } from '../../../services/hosts/keys-contract.ts';
import { implement } from '../../../services/kuafu/server.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import {
  createKeyPair,
  issue,
  keyDirectory,
  openIdentity,
  openIssuer,
  readTrustFile,
  rotateIssuer,
  rotateKeyFile,
  writeKeyFile,
  writePrivateFile,
} from '../../../services/zhongkui/client.ts';
import { REVOCATIONS_PATH } from '../../../services/zhongkui/contract.ts';
import { verifyToken } from '../../../services/zhongkui/tokens/verify-token.ts';
import { lacks, lacksLinux } from '../../helpers/requirements.ts';
import { KeyedHosts, refresh } from './keyed-hosts.ts';

const identityOf = (host: Host, name = 'node') => openIdentity(securityOf(host, name).identityFile, { watch: false });
const openssl = (...args: string[]) => runProgram('openssl', args, { timeoutMs: 30_000 });
const pass = (ms: number): void => void vi.setSystemTime(Date.now() + ms);

const verifyCertificates = ({ layout }: Host, ...args: string[]) =>
  openssl('verify', '-CAfile', layout.caFile, '-attime', `${Math.floor(Date.now() / 1_000)}`, ...args);

async function expectAccepted(host: Host, by: Host): Promise<void> {
  const { machine, certificates } = host.layout;
  await verifyCertificates(by, '-verify_ip', host.member.address, machine.certificateFile, ...Object.values(certificates));
  const trusted = (await readTrustFile(securityOf(by, 'node').trustFile)).keys.filter(({ untilMs = Infinity }) => untilMs > Date.now());
  const { grant } = await verifyToken((await identityOf(host)).token, (signer) => trusted.find((key) => key.fingerprint === signer));
  expect(grant.expiresAtMs).toBeGreaterThan(Date.now());
}

describe.skipIf(lacksLinux() || lacks('openssl'))('the keys of hosts', () => {
  let hosts: KeyedHosts;
  let [a, b, node] = [] as unknown as [Host, Host, Host];
  beforeEach(async () => {
    vi.useFakeTimers({ toFake: ['Date'], shouldAdvanceTime: true });
    hosts = new KeyedHosts();
    [a, b, node] = await hosts.form();
  });
  afterEach(async () => {
    vi.useRealTimers();
    await hosts.close();
  });

  /** @returns another address that leads to the host's agent */
  async function forwardTo({ member }: Host): Promise<string> {
    const { address } = hosts.add().member;
    const server = createServer((socket) => pipeline(socket, connect(PORTS.agent, member.address), socket, () => {}));
    await once(server.listen(PORTS.agent, address), 'listening');
    hosts.onClose(() => server.close());
    return address;
  }

  it('are complete on control hosts only, also after an appointment and a dismissal', async () => {
    await hosts.change(a, () => writePrivateFile(join(a.layout.keys, 'shared', 'x'), 'for all'));
    await refresh(b);
    await refresh(node);
    expect(readdirSync(node.layout.keys)).toEqual(['http-token', 'shared', 'trust.json']);
    const nodeRights = (await identityOf(node, 'agent')).grant.capabilities;

    const away = { ...b };
    await hosts.appoint(a, node);
    await refresh(node);
    expect(await readFiles(node.layout.dir)).toEqual(await readFiles(a.layout.dir));
    await verifyCertificates(a, '-verify_ip', a.member.address, node.layout.certificates.rds);
    expect((await refresh(away)).control).toEqual(a.control);
    await refresh(b);
    expect(readdirSync(b.layout.keys)).toEqual(['http-token', 'shared', 'trust.json']);
    expect(existsSync(securityOf(b, 'nuwa').identityFile)).toBe(false);
    expect((await identityOf(b, 'agent')).grant.capabilities).toEqual(nodeRights);
  });

  it('go to no host with a revoked token, at any control host, while members and tokens for logins stay', async () => {
    const token = await hosts.invite(a);
    await hosts.invite(a, { expiresAtMs: 0 });
    await hosts.invite(b, { user: { name: 'user/ann', fingerprint: '' } });
    expect(await hosts.change(a, () => removeJoinTokens(a.layout))).toBe(2);
    for (const server of [b, a]) await expect(hosts.join(hosts.add(), server, token)).rejects.toThrow('was revoked');
    expect(readdirSync(join(b.layout.keys, 'invitations'))).toHaveLength(1);
    expect((await refresh(node)).problem).toBeUndefined();
    await hosts.join(hosts.add(), b, await hosts.invite(a));
  });

  it('go to no host with a bad token, and a token goes to no relay', async () => {
    const [token, next] = [await hosts.invite(a), hosts.add()];
    await expect(hosts.join(next, a, token.slice(0, -1))).rejects.toThrow('copied completely');
    await expect(hosts.join(next, a, token.slice(0, -24) + 'x'.repeat(24))).rejects.toThrow('unknown');
    await expect(hosts.join(next, node, token)).rejects.toThrow('no control host');
    const usersToken = await hosts.invite(a, { user: { name: 'user/ann', fingerprint: '' } });
    await expect(hosts.join(next, a, usersToken.replace('-login', '-host'))).rejects.toThrow('unknown');
    await expect(hosts.join({ ...next, member: b.member }, a, token)).rejects.toThrow('has joined before');

    const [{ pin }, other] = [await readEnrolment(a.layout), vi.fn()];
    const prove = (request: { nonce: string }) => callControlHost(a.member.address, pin, (server) => server.prove(request));
    await hosts.serve(node, [
      implement(hostKeysService, {
        prove,
        enrol: other,
        enrolCompute: other,
        depart: other,
        login: other,
        renew: other,
        replica: other,
        certifyName: other,
      }),
    ]);
    await expect(hosts.join(next, node, token)).rejects.toThrow('no secret was sent');
    expect(other).not.toHaveBeenCalled();

    await hosts.join(next, a, token);
    pass(DAY_MS);
    await hosts.join(next, b, token); // as after a lost reply
    await expect(hosts.join(hosts.add(), b, token)).rejects.toThrow('expired');
  });

  it('come back after months without Nuwa, also on hosts that missed a new root and issuer', async () => {
    pass(370 * DAY_MS);
    await hosts.change(a, () => maintainKeys(a));
    await hosts.change(a, () => rotateIssuer(keyDirectory(a.layout.keys), DAY_MS, Date.now()));
    pass(200 * DAY_MS);
    for (const host of [a, b, node]) await hosts.boot(host, { hasNuwa: false });
    for (const host of [a, b, node]) for (const by of [a, b, node]) await expectAccepted(host, by);
  });

  it('are accepted at every step of a rotation, which two hosts begin only once', async () => {
    const round = async (): Promise<void> => {
      for (const host of [a, b, node]) {
        await hosts.boot(host);
        await Promise.all([expectAccepted(a, node), expectAccepted(node, b)]);
      }
    };
    await hosts.change(a, () => rotateIssuer(keyDirectory(a.layout.keys), 300_000, Date.now()));
    for (const ms of [0, 120_000, 200_000]) {
      pass(ms);
      await round();
    }
    pass(370 * DAY_MS);
    await Promise.all([a, b].map((host) => hosts.change(host, () => maintainKeys(host))));
    expect(await rootsOf(a)).toHaveLength(2);
    expect(await rootsOf(b)).toEqual(await rootsOf(a));
    for (const host of [a, b, node]) await hosts.boot(host);
    for (let i = 0; i < 3; i++) {
      pass(0.75 * DAY_MS);
      await round();
    }
    expect(await rootsOf(a)).toHaveLength(1);
  });

  it('end for a removed host, but not for its replacement at the same address', async () => {
    await hosts.stop(node);
    const next = hosts.add(node.member.address);
    await hosts.join(next, a, await hosts.invite(a));
    await revokeHost(a, hosts.nuwa, node.member);
    await refresh(b);
    expect([await refresh(node), await refresh(next)]).toEqual([{ isRemoved: true }, {}]);
    const revoked = (await hosts.nuwa.list(REVOCATIONS_PATH)).children[0]!.path.split('/').at(-1);
    for (const name of ['agent', 'node']) expect((await identityOf(node, name)).grant.revocableBy).toContain(revoked);
    expect((await identityOf(next)).grant.revocableBy).not.toContain(revoked);
  });

  it("are repaired after damage, and cover names of services and the operator's", async () => {
    for (const file of [b.layout.adminKey, join(b.layout.keys, 'replica.json'), b.layout.machine.certificateFile])
      writeFileSync(file, 'damaged');
    for (const file of [node.layout.certificates.rds, securityOf(node, 'node').identityFile]) writeFileSync(file, 'damaged');
    await pullKeys(a.layout, hosts.nuwa);
    await hosts.boot(b);
    expect(await readFiles(b.layout.dir)).toEqual(await readFiles(a.layout.dir));

    const [cert, key] = [join(hosts.dir, 'own.pem'), join(hosts.dir, 'own.key')];
    await openssl(
      ...'req -x509 -newkey rsa:2048 -nodes -subj /CN=shop.example.org -addext basicConstraints=CA:FALSE'.split(' '),
      '-out',
      cert,
      '-keyout',
      key,
    );
    pass(600_000);
    node.variables = { FEITIAN_CERTIFICATE: cert, FEITIAN_CERTIFICATE_KEY: key };
    await writeHost(node);
    expect(await refresh(node)).toEqual({});
    await expectAccepted(node, b);
    writeFileSync(cert, 'damaged');
    expect((await refresh(node)).problem).toContain("can't be used");
    for (const name of ['shop.example.org', 'shop.localhost'])
      expect(new X509Certificate((await certificateForName(node.layout.dir, name))!.cert).checkHost(name)).toBe(name);
    expect(await certificateForName(node.layout.dir, 'other.example.org')).toBeNull();
  });

  it('match a model after changes on any host, lost commits and lost replies', async () => {
    const model = new Map<string, string>();
    const step = fc.record({
      isOnA: fc.boolean(),
      name: fc.constantFrom('x', 'y', 'z'),
      text: fc.option(fc.string({ maxLength: 3 })),
      fault: fc.constantFrom('none', 'request', 'reply'),
    });
    for (const { isOnA, name, text, fault } of fc.sample(step, 30)) {
      const { layout } = isOnA ? a : b;
      const transact: NuwaClient['transact'] = async (operations) => {
        if (fault === 'reply') await hosts.nuwa.transact(operations);
        throw new Error('lost');
      };
      const faulty = new Proxy(hosts.nuwa, { get: (nuwa, key) => (key === 'transact' ? transact : Reflect.get(nuwa, key).bind(nuwa)) });
      const [path, file] = [`keys/users/${name}`, join(layout.keys, 'users', name)];
      const append = async (): Promise<void> =>
        text === null ? rmSync(file, { force: true }) : writePrivateFile(file, (existsSync(file) ? readFileSync(file, 'utf8') : '') + text);
      await changeKeys(layout, fault === 'none' ? hosts.nuwa : faulty, append).catch((error) => expect(error.message).toBe('lost'));
      if (fault !== 'request') text === null ? model.delete(path) : model.set(path, (model.get(path) ?? '') + text);
      await pullKeys(layout, hosts.nuwa);
      expect(await readFiles(layout.dir, ['keys/users'])).toEqual(Object.fromEntries([...model].map(([key, value]) => [key, btoa(value)])));
    }
  });

  it("have the new secret of a member's access key at every control host, after a rotation on one", async () => {
    const clusterKey = randomBytes(32);
    const accessKeyId = newAccessKeyId();
    await hosts.change(a, () => writeRecord(a.layout, 'access-keys', 'user/ann', { accessKeyId, secretAccessKey: 'old' }));
    await hosts.change(b, () => rewriteStoredSecrets(b.layout, clusterKey));
    await pullKeys(a.layout, hosts.nuwa);
    expect(await readRecord(a.layout, 'access-keys', 'user/ann')).toEqual({
      accessKeyId,
      secretAccessKey: secretOf(accessKeyId, clusterKey),
    });
  });

  it('reach one computer of a user, outlast the inviting host and a year, and end with the key', async () => {
    const [keyPair, name, laptop] = [createKeyPair(), 'user/ann', join(hosts.dir, 'laptop')];
    const grant = (host: Host, ttlMs: number, id?: string): Promise<void> =>
      hosts.change(host, async () => {
        const keys = keyDirectory(host.layout.keys);
        const { token } = await issue(await openIssuer(keys), {
          id,
          name,
          holder: keyPair,
          capabilities: memberRights('sales', 'test'),
          ttlMs,
        });
        await writeKeyFile(keys.fileOf(name), { keyPair, token });
      });
    await grant(a, TOKEN_TTL_MS, memberTokenId(keyPair.fingerprint));
    const token = await hosts.invite(a, { user: { name, fingerprint: keyPair.fingerprint } });
    // As at a cloud VM's public address: the host answers, but not at the address that it has in the cluster.
    const { member: real } = a;
    a.member = { ...real, address: hosts.add().member.address };
    await expect(logIn(`${laptop}-outside`, real.address, token)).rejects.toThrow(`but not at ${a.member.address}`);
    a.member = real;
    await logIn(laptop, await forwardTo(b), token);
    for (const { member } of [b, a]) await logIn(laptop, member.address, token);
    await expect(logIn(`${laptop}-2`, b.member.address, token)).rejects.toThrow('already used');
    await expect(logIn(a.layout.dir, b.member.address, token)).rejects.toThrow('neither empty');
    expect(findAnyCluster('absent', hosts.dir, [`${laptop}-2`, laptop])).toBe(laptop);
    expect(findAnyCluster('h1', hosts.dir, [laptop])).toBe('h1');

    await hosts.stop(a);
    pass(365 * DAY_MS);
    expect(await tryRefreshLogin(laptop)).toBeUndefined();
    await verifyCertificates(b, '-purpose', 'sslclient', join(laptop, 'client.pem'));
    await grant(b, DAY_MS);
    expect(await tryRefreshLogin(laptop)).toContain('the rights of user/ann end at');
    const keys = keyDirectory(b.layout.keys);
    await hosts.change(b, () => rotateKeyFile(keys.fileOf(name), keys, Date.now()));
    await expect(refreshLogin(laptop)).rejects.toThrow('revoked or replaced');
  });
});
