import { join } from 'node:path';
import { runProgram } from '../../../services/base/run-program.ts';

export interface CertificateFiles {
  keyFile: string;
  certFile: string;
}

/** A self-signed certificate for this host, valid for a day, used as server, client and CA. P-256, like those of a cluster's hosts. */
export async function selfSigned(dir: string): Promise<CertificateFiles> {
  const [keyFile, certFile] = [join(dir, 'key.pem'), join(dir, 'cert.pem')];
  const kind = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-x509', '-days', '1'];
  const name = ['-subj', '/CN=localhost', '-addext', 'subjectAltName=DNS:localhost,IP:127.0.0.1'];
  await runProgram('openssl', ['req', ...kind, ...name, '-keyout', keyFile, '-out', certFile], { timeoutMs: 30_000 });
  return { keyFile, certFile };
}
