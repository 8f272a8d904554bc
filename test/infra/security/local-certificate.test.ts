import { X509Certificate } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ensureLocalCertificate } from '../../../infra/security/local-certificate.ts';
import { type HostFiles, loadHostCertificate } from '../../../services/zhongkui/certificates/host-files.ts';
import { CERTIFICATE_LIFE_MS } from '../../../services/zhongkui/core/authority-rotation.ts';

let dir: string;
let files: HostFiles;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'feitian-join-here-'));
  files = { certificateFile: join(dir, 'machine', 'machine.crt'), keyFile: join(dir, 'machine', 'machine.key') };
});
afterEach(async () => {
  vi.useRealTimers();
  await rm(dir, { recursive: true, force: true });
});

const here = (options: { authority?: string; machine?: string; addresses?: string[] } = {}) =>
  ensureLocalCertificate({
    directory: join(dir, options.authority ?? 'zhongkui'),
    cluster: 'local',
    machine: options.machine ?? 'm0',
    addresses: options.addresses ?? ['127.0.0.1', '::1'],
    files,
  });

test('the host with the authority founds it and gets a certificate, without a server; again it keeps it', async () => {
  const made = await here();
  expect(made).toMatchObject({ machine: 'm0', cluster: 'local', addresses: ['127.0.0.1', '::1'] });
  expect((await here()).serial).toBe(made.serial);
  expect((await loadHostCertificate(files)).serial).toBe(made.serial);
});

test.each([
  ['has run out while the machine was switched off', 3 * CERTIFICATE_LIFE_MS],
  ['is about to end, for nobody has renewed it', 0.8 * CERTIFICATE_LIFE_MS],
])('a certificate that %s is replaced by one of the same authority', async (_, laterMs) => {
  const made = await here();
  vi.useFakeTimers({ now: Date.now() + laterMs, toFake: ['Date'] });
  const next = await here();
  expect(next.serial).not.toBe(made.serial);
  expect(next.roots).toEqual(made.roots);
  expect(next.notAfterMs).toBeGreaterThan(Date.now() + CERTIFICATE_LIFE_MS * 0.9);
});

test('one that was issued while the clock was ahead is replaced, though the authority is of that time too', async () => {
  const hour = 3_600_000;
  const atMs = Date.now();
  vi.useFakeTimers({ now: atMs + 2 * hour, toFake: ['Date'] });
  const ahead = await here();
  vi.setSystemTime(atMs);
  const now = await here();
  expect(now.notBeforeMs).toBeLessThanOrEqual(atMs);
  expect(now.roots).toEqual(expect.arrayContaining([...ahead.roots]));
  expect((await here()).serial).toBe(now.serial);
  // From then on, the first root signs. Whoever has a certificate knows it already.
  vi.setSystemTime(atMs + CERTIFICATE_LIFE_MS);
  const later = await here();
  expect(new X509Certificate(later.certificate).verify(new X509Certificate(ahead.roots[0]!).publicKey)).toBe(true);
});

test('one that processes are about to renew is left to them', async () => {
  const made = await here();
  vi.useFakeTimers({ now: Date.now() + 0.7 * CERTIFICATE_LIFE_MS, toFake: ['Date'] });
  expect((await here()).serial).toBe(made.serial);
});

test('one of another authority, name or address is replaced, and so is one that is damaged', async () => {
  const serials = [(await here()).serial];
  serials.push((await here({ authority: 'another' })).serial);
  serials.push((await here({ authority: 'another', machine: 'm1' })).serial);
  const moved = await here({ authority: 'another', machine: 'm1', addresses: ['10.77.0.1'] });
  expect(moved.addresses).toEqual(['10.77.0.1']);
  serials.push(moved.serial);
  await writeFile(files.certificateFile, (await readFile(files.certificateFile, 'utf8')).slice(0, 300));
  serials.push((await here({ authority: 'another', machine: 'm1', addresses: ['10.77.0.1'] })).serial);
  expect(new Set(serials).size).toBe(5);
});
