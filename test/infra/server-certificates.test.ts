import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { withoutPassword } from '../../infra/cluster/database-url.ts';
import { resolveClusterOptions } from '../../infra/cluster/options.ts';
import { resolveSecurity } from '../../infra/cluster/tls.ts';
import { clusterLayoutOf } from '../../infra/directory/layout.ts';
import { ServerCertificates } from '../../infra/security/server-certificates.ts';
import { serveEndpoint } from '../../services/base/serve-endpoint.ts';
import { ServerCertificate } from '../../services/base/server-certificate.ts';
import { HOUR_MS } from '../../services/base/units.ts';
import { openAuthority } from '../../services/zhongkui/certificates/authority.ts';
import { authorityFiles } from '../../services/zhongkui/client.ts';
import { eventually } from '../helpers/eventually.ts';
import { ManualClock } from '../helpers/manual-clock.ts';
import { lacks } from '../helpers/requirements.ts';
import { RUN_SEED } from '../helpers/seeds.ts';

async function setUp() {
  const layout = clusterLayoutOf(mkdtempSync(join(tmpdir(), 'feitian-test-')));
  onTestFinished(() => rmSync(layout.dir, { recursive: true }));
  for (const name of ['machine', 'keys']) mkdirSync(join(layout.dir, name));
  const clock = new ManualClock(Date.now());
  const authority = await openAuthority({ directory: authorityFiles(layout.dataOf('zhongkui')).authority, cluster: 'local', clock });
  const openssl = (line: string): Buffer => execFileSync('openssl', line.split(' '), { cwd: layout.dir, stdio: 'pipe' });
  const own = { certificateFile: join(layout.dir, 'own.crt'), keyFile: join(layout.dir, 'own.key') };
  const makeOwn = (options: string): Buffer =>
    openssl(`req -x509 -newkey rsa:2048 -nodes -keyout own.key -out own.crt -addext basicConstraints=CA:FALSE ${options}`);
  return { layout, clock, authority, openssl, own, makeOwn };
}

describe.skipIf(lacks('openssl'))('the certificates of a secure cluster', () => {
  test('OpenSSL accepts them for their purpose only, through rotations, long pauses and damaged files', async () => {
    const { layout, clock, authority, openssl } = await setUp();
    const certificates = new ServerCertificates(layout, undefined, clock);
    const verify = (purpose: string): Buffer =>
      openssl(
        `verify -x509_strict -CAfile ca.pem -purpose ${purpose} -verify_ip 127.0.0.1 -attime ${Math.ceil(clock.nowMs() / 1_000)} machine/endpoints.pem machine/rds.pem`,
      );
    for (const step of fc.sample(fc.constantFrom('rotate', 'damage', 1, 26, 60, 800), { numRuns: 12, seed: RUN_SEED })) {
      if (step === 'rotate') await authority.rotate().catch(() => {});
      else if (step === 'damage') for (const file of [layout.caFile, layout.certificates.rds]) writeFileSync(file, '');
      else clock.advance(Number(step) * HOUR_MS);
      await certificates.renew();
      verify('sslserver');
    }
    expect(() => verify('sslclient')).toThrow();
    const verifyClient = (purpose: string): Buffer =>
      openssl(`verify -CAfile ca.pem -no_check_time -purpose ${purpose} machine/client.pem`);
    verifyClient('sslclient');
    expect(() => verifyClient('sslserver')).toThrow();
  });

  test.each([
    ['DNS:data.example', 'feitian server'],
    ['DNS:data.example,IP:127.0.0.1', 'first'],
  ])("one's own for %s is shown for its names, and renewed without a restart", async (names, atAddress) => {
    const { layout, own, makeOwn } = await setUp();
    makeOwn(`-subj /CN=first -addext subjectAltName=${names}`);
    const certificates = new ServerCertificates(layout, own);
    await certificates.renew();
    const file = layout.certificates.endpoints;
    const tls = { certificateFile: file, keyFile: file, certificateFor: (name: string) => certificates.certificateFor(name) };
    const endpoint = await serveEndpoint({ tls, http2: true }, () => {});
    onTestFinished(endpoint.stop);
    const shown = async (servername?: string): Promise<unknown> => {
      const port = Number(new URL(endpoint.url).port);
      const socket = connect({ host: '127.0.0.1', port, servername, ca: readFileSync(layout.caFile), ALPNProtocols: ['h2'] });
      await once(socket, 'secureConnect');
      const [{ subject }, protocol] = [socket.getPeerCertificate(), socket.alpnProtocol];
      await once(socket.resume().end(), 'close');
      expect(protocol).toBe('h2');
      return subject.CN;
    };
    expect([await shown(), await shown('data.example'), await shown('api.shop.localhost')]).toEqual([atAddress, 'first', 'feitian server']);
    await expect(shown('other.example')).rejects.toThrow('does not match');
    expect(readFileSync(layout.certificates.rds, 'utf8')).not.toContain(readFileSync(own.keyFile, 'utf8'));

    writeFileSync(own.keyFile, '');
    await expect(certificates.renew()).rejects.toThrow("can't be used");
    expect(await shown('data.example')).toBe('first');
    makeOwn(`-subj /CN=second -addext subjectAltName=${names}`);
    await certificates.renew();
    await eventually(async () => expect(await shown('data.example')).toBe('second'));
  });

  test('a server keeps its certificate while only one of the two files is renewed', async () => {
    const { own, makeOwn } = await setUp();
    makeOwn('-subj /CN=first');
    const certificate = await ServerCertificate.open(own);
    certificate.close();
    makeOwn('-subj /CN=second');
    writeFileSync(own.keyFile, certificate.pair.key);
    await expect(certificate.reload()).rejects.toThrow('is not the key');
    expect(new X509Certificate(certificate.pair.cert).subject).toBe('CN=first');
  });

  test('later starts keep --secure and --certificate, but not those of a refused start', async () => {
    const { layout, own, makeOwn, openssl } = await setUp();
    const start = (options: object) => resolveSecurity(layout, resolveClusterOptions(options));
    openssl('req -x509 -newkey ed25519 -nodes -keyout root.key -out root.crt -subj /CN=root');
    const root = { certificateFile: join(layout.dir, 'root.crt'), keyFile: join(layout.dir, 'root.key') };
    await expect(start({ secure: true, certificate: root })).rejects.toThrow('CA:TRUE');
    makeOwn('-subj /CN=own -CA root.crt -CAkey root.key');
    await expect(start({ secure: true, certificate: own })).rejects.toThrow('does not know its issuer');
    await expect(start({ certificate: own })).rejects.toThrow('needs --secure');
    appendFileSync(own.certificateFile, readFileSync(join(layout.dir, 'root.crt')));
    await start({ secure: true, certificate: own });
    expect(await start({})).toMatchObject({ secure: true, tls: true, certificate: own });
    await start({ certificate: false });
    expect(await start({})).toMatchObject({ secure: true, certificate: undefined });
  });
});

test.each([
  ['postgres://me:p:a@ss@a:1,b:2/db', 'postgres://me@a:1,b:2/db'],
  ['postgres://me@a:1/db?password=x&sslmode=require&sslpassword=y', 'postgres://me@a:1/db?sslmode=require'],
  ['postgres://a:1/db?user=me@example', 'postgres://a:1/db?user=me@example'],
])('%s is shown without a password', (url, shown) => expect(withoutPassword(url)).toBe(shown));
