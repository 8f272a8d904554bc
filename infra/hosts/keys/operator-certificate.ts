/** The certificate of `--certificate`. The host keeps a copy of the last usable one, which outlasts a mistake in its replacement. */
import { createPrivateKey } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { certificatesIn } from '../../../services/zhongkui/certificates/encodings.ts';
import { writePrivateFile } from '../../../services/zhongkui/keys/private-file.ts';
import type { Host } from '../../directory/host-file.ts';
import { readText } from '../../security/hosts/files.ts';
import { type OwnCertificate, readOwnCertificate } from '../../security/own-certificate.ts';

const copyOf = ({ layout }: Host): string => join(layout.dir, 'machine', 'operator.pem');
const onlyKey = (pem: string): string => createPrivateKey(pem).export({ type: 'pkcs8', format: 'pem' }).toString();

/** Errors: BadConfig. */
export async function copyOperatorCertificate(host: Host): Promise<void> {
  const { FEITIAN_CERTIFICATE: certificateFile, FEITIAN_CERTIFICATE_KEY: keyFile } = host.variables;
  if (!certificateFile || !keyFile) return await rm(copyOf(host), { force: true });
  const { cert, key } = await readOwnCertificate({ certificateFile, keyFile }, Date.now());
  const text = certificatesIn(cert).join('') + onlyKey(key);
  if (text !== (await readText(copyOf(host)))) await writePrivateFile(copyOf(host), text);
}

/** Undefined if there is none, or if it has expired. */
export async function readOperatorCertificate(host: Host): Promise<OwnCertificate | undefined> {
  const own = await readOwnCertificate({ certificateFile: copyOf(host), keyFile: copyOf(host) }, Date.now()).catch(() => undefined);
  return own && { ...own, key: onlyKey(own.key) };
}
