/**
 * Names identify callers in logs, for users and for accounting: `user/alice`, `service/pangu-master`, `attempt/<run>/<task>/<instance>/<attempt>`.
 * Only an issuer can assign a user's or service's name, so a token's holder can't impersonate anybody else. A delegated token keeps the name, extends
 * it (`user/alice/laptop`: on behalf of alice), or names an attempt of a job.
 */

export const NAME_CHARACTERS_MAX = 512;

const NAME = /^(user|service|attempt)(\/[A-Za-z0-9_@+=:~.-]{1,128}){1,8}$/;

export function isName(text: unknown): text is string {
  return typeof text === 'string' && text.length <= NAME_CHARACTERS_MAX && NAME.test(text) && !/\/\.\.?(\/|$)/.test(text);
}

export function isDelegatedName(name: string, parent: string): boolean {
  return name === parent || name.startsWith(`${parent}/`) || name.startsWith('attempt/');
}
