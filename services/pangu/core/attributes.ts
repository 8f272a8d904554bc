/** Extended attributes are small metadata of a file or directory. The limits match Linux file systems, so attributes can be copied there. */
import { PanguError } from '../contract.ts';

export const ATTRIBUTE_NAME_BYTES_MAX = 255;
export const ATTRIBUTE_BYTES_MAX = 4 * 1024;
/** All names and values of an inode together. */
export const ATTRIBUTES_BYTES_MAX = 64 * 1024;

const encoder = new TextEncoder();

export function checkAttribute(name: string, value: Uint8Array): void {
  if (name === '') throw new PanguError('EINVAL', 'an attribute needs a name');
  if (name.includes('\0')) throw new PanguError('EINVAL', 'the name of an attribute contains NUL');
  if (/\p{Surrogate}/u.test(name)) throw new PanguError('EINVAL', 'the name of an attribute is not well-formed Unicode');
  if (encoder.encode(name).length > ATTRIBUTE_NAME_BYTES_MAX)
    throw new PanguError('ENAMETOOLONG', `the name of an attribute has more than ${ATTRIBUTE_NAME_BYTES_MAX} bytes`);
  if (value.length > ATTRIBUTE_BYTES_MAX) throw new PanguError('E2BIG', `attribute "${name}" has more than ${ATTRIBUTE_BYTES_MAX} bytes`);
}

export function checkAttributesTotal(othersBytes: number, name: string, value: Uint8Array, path: string): void {
  if (othersBytes + encoder.encode(name).length + value.length > ATTRIBUTES_BYTES_MAX)
    throw new PanguError('E2BIG', `all attributes of ${path} together would have more than ${ATTRIBUTES_BYTES_MAX} bytes`);
}
