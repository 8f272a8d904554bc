import * as base from '../../base/seal.ts';

export interface SecretId {
  application: string;
  name: string;
}

/** Encrypts a secret variable, bound to its application and name. */
export const seal = (key: Uint8Array, id: SecretId, text: string): string => base.seal(key, textOf(id), text);

/** @returns undefined if the secret was encrypted with another key or for another application or name, or is damaged. */
export const unseal = (key: Uint8Array, id: SecretId, sealed: string): string | undefined => base.unseal(key, textOf(id), sealed);

const textOf = ({ application, name }: SecretId): string => `${application}/${name}`;
