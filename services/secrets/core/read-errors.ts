import { parseAppReference, SecretsError } from '../contract.ts';

export function unknownSecrets(group: string, names: readonly string[]): SecretsError {
  const [, connection] = /^connection:(.+)/.exec(names[0]!) ?? [];
  const ofApp = parseAppReference(names[0]!);
  const groupFlag = group === 'default' ? '' : ` --group ${group}`;
  const [kind, missing] = connection ? ['connection', [connection]] : ['secret', names];
  const advice = `feitian ${kind} set ${ofApp ? `${ofApp.name} --app ${ofApp.application}` : `${missing[0]}${groupFlag}`}`;
  const message = `the quota group ${group} has no ${kind} ${missing.join(', ')}; set it with: ${advice}`;
  return new SecretsError('UnknownSecret', message, { details: { names } });
}

export const unreadableSecret = (name: string): SecretsError =>
  new SecretsError('UnreadableSecret', `the cluster's key cannot decrypt ${name}; set it again with "feitian secret set"`);
