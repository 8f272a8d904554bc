import 'reflect-metadata';
import { webcrypto } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PemConverter, SubjectAlternativeNameExtension, X509CertificateGenerator } from '@peculiar/x509';

export interface Certificate {
  cert: string;
  key: string;
}

/** A certificate for a server at this IP address or name. */
export async function certificateFor(address: string): Promise<Certificate> {
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
  const keys = await webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const extensions = [new SubjectAlternativeNameExtension([{ type: isIP(address) ? 'ip' : 'dns', value: address }])];
  const made = await X509CertificateGenerator.createSelfSigned({ name: 'CN=test', signingAlgorithm: algorithm, keys, extensions });
  return {
    cert: made.toString('pem'),
    key: PemConverter.encode(await webcrypto.subtle.exportKey('pkcs8', keys.privateKey), 'PRIVATE KEY'),
  };
}

/** A certificate and its key as files, for a server at 127.0.0.1. */
export async function certificateFiles(): Promise<{ certificateFile: string; keyFile: string; remove(): Promise<void> }> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-certificate-'));
  const files = { certificateFile: join(directory, 'a.crt'), keyFile: join(directory, 'a.key') };
  const { cert, key } = await certificateFor('127.0.0.1');
  await writeFile(files.certificateFile, cert);
  await writeFile(files.keyFile, key);
  return { ...files, remove: () => rm(directory, { recursive: true, force: true }) };
}
