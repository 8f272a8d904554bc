import * as base from '../../base/seal.ts';

export interface SecretPlace {
  application: string;
  name: string;
}

/** Encrypts a secret, bound to its application and name. */
export const seal = (key: Uint8Array, place: SecretPlace, text: string): string => base.seal(key, textOf(place), text);

/** @returns undefined if the secret was encrypted with another key or for another application or name, or is damaged. */
export const unseal = (key: Uint8Array, place: SecretPlace, sealed: string): string | undefined => base.unseal(key, textOf(place), sealed);

const textOf = ({ application, name }: SecretPlace): string => `${application}/${name}`;
