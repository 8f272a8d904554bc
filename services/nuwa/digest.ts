import { createHash } from 'node:crypto';

/** ZooKeeper's id for a login: `user:password` becomes `user:base64(sha1(user:password))` (`DigestAuthenticationProvider`). */
export function zookeeperDigestId(login: Buffer): string {
  const text = login.toString('utf8');
  return `${text.slice(0, Math.max(0, text.indexOf(':')))}:${createHash('sha1').update(login).digest('base64')}`;
}
