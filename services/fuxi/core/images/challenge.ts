/** How a registry wants its client to log in. */
export type Challenge = { scheme: 'basic' } | { scheme: 'bearer'; realm: string; service: string | undefined };

/** A scheme, or a parameter with a quoted or a plain value. */
const ITEM = /([\w-]+)(?:\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]*)))?/g;

/** Parses the header WWW-Authenticate, which can offer several schemes. Undefined if it has neither of ours. */
export function parseChallenge(header: string): Challenge | undefined {
  const schemes = new Map<string, Map<string, string>>();
  let parameters = new Map<string, string>();
  for (const [, name, quoted, plain] of header.matchAll(ITEM)) {
    const value = quoted?.replace(/\\(.)/g, '$1') ?? plain;
    if (value === undefined) schemes.set(name!.toLowerCase(), (parameters = new Map()));
    else parameters.set(name!.toLowerCase(), value);
  }
  const bearer = schemes.get('bearer');
  if (bearer?.has('realm')) return { scheme: 'bearer', realm: bearer.get('realm')!, service: bearer.get('service') };
  return schemes.has('basic') ? { scheme: 'basic' } : undefined;
}
