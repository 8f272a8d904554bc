/**
 * Temporal lets every client do everything whose certificate it can verify. Users and containers have certificates of the cluster's authority, so
 * Temporal needs its own. That authority signs two certificates, and then its key is dropped.
 */
import { randomBytes } from 'node:crypto';
import { DAY_MS } from '../../services/base/units.ts';
import { newPrivateKeyPem } from '../../services/zhongkui/certificates/encodings.ts';
import { ALGORITHM, cryptoKeysOf, x509 } from '../../services/zhongkui/certificates/x509.ts';

/** Nothing renews these certificates, because the SDK's connections read theirs only once. */
const LIFE_MS = 100 * 365 * DAY_MS;

/** Returns PEM texts. `server` and `client` include their keys. */
export async function createCertificates(serverName: string): Promise<Record<'ca' | 'server' | 'client', string>> {
  const keys = await cryptoKeysOf(newPrivateKeyPem());
  const common = () => ({
    serialNumber: `01${randomBytes(16).toString('hex')}`,
    notBefore: new Date(Date.now() - DAY_MS),
    notAfter: new Date(Date.now() + LIFE_MS),
    signingAlgorithm: ALGORITHM,
  });
  const root = await x509.X509CertificateGenerator.createSelfSigned({
    ...common(),
    name: `CN=feitian temporal ${randomBytes(6).toString('hex')}`,
    keys,
    extensions: [new x509.BasicConstraintsExtension(true, 0, true), new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true)],
  });
  const issue = async (name: string, usages: string[]): Promise<string> => {
    const key = newPrivateKeyPem();
    const certificate = await x509.X509CertificateGenerator.create({
      ...common(),
      issuer: root.subject,
      subject: `CN=${name}`,
      publicKey: (await cryptoKeysOf(key)).publicKey,
      signingKey: keys.privateKey,
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.ExtendedKeyUsageExtension(usages),
        new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: name }]),
      ],
    });
    return `${certificate.toString('pem')}\n${key}`;
  };
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  return {
    ca: `${root.toString('pem')}\n`,
    server: await issue(serverName, [serverAuth, clientAuth]),
    client: await issue(`client.${serverName}`, [clientAuth]),
  };
}
