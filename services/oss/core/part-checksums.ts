/**
 * Checksums of multipart objects. A composite checksum is calculated over the checksums of the parts, and ends with their count. A full-object
 * checksum covers all bytes. A full-object CRC can be derived from the parts' CRCs: appending n bytes multiplies the CRC so far by x^8n.
 */
import type { Checksum, ChecksumAlgorithm } from '../store-contract.ts';

export type ChecksumType = Checksum['type'];

interface Crc {
  readonly bits: bigint;
  /** In reversed bit order, without the highest power. */
  readonly polynomial: bigint;
}

const CRCS: Partial<Record<ChecksumAlgorithm, Crc>> = {
  CRC32: { bits: 32n, polynomial: 0xedb88320n },
  CRC32C: { bits: 32n, polynomial: 0x82f63b78n },
  CRC64NVME: { bits: 64n, polynomial: 0x9a6c9329ac4bc9b5n },
};

export const defaultChecksumType = (algorithm: ChecksumAlgorithm): ChecksumType =>
  algorithm === 'CRC64NVME' ? 'FULL_OBJECT' : 'COMPOSITE';

export const allowsChecksumType = (algorithm: ChecksumAlgorithm, type: ChecksumType): boolean =>
  type === 'FULL_OBJECT' ? algorithm in CRCS : algorithm !== 'CRC64NVME';

export interface PartChecksum {
  readonly size: number;
  /** In base64. */
  readonly checksum: string;
}

/** @returns the CRC of the concatenated parts, in base64 */
export function joinCrcs(algorithm: ChecksumAlgorithm, parts: readonly PartChecksum[]): string {
  const crc = CRCS[algorithm]!;
  // Caches x^8n by part size, because nearly all parts of an object have the same size.
  const shifts = new Map<number, bigint>();
  let joined = 0n;
  for (const { size, checksum } of parts) {
    if (!shifts.has(size)) shifts.set(size, powerOfX(crc, BigInt(size) * 8n));
    joined = multiply(crc, shifts.get(size)!, joined) ^ toInteger(checksum);
  }
  return toBase64(joined, Number(crc.bits) / 8);
}

/** Multiplies two polynomials modulo the CRC's polynomial. The highest bit is x^0, because the bit order is reversed. */
function multiply({ bits, polynomial }: Crc, a: bigint, b: bigint): bigint {
  let product = 0n;
  let power = b;
  for (let mask = 1n << (bits - 1n); mask > 0n; mask >>= 1n) {
    if (a & mask) product ^= power;
    power = power & 1n ? (power >> 1n) ^ polynomial : power >> 1n;
  }
  return product;
}

function powerOfX(crc: Crc, exponent: bigint): bigint {
  let result = 1n << (crc.bits - 1n);
  let square = 1n << (crc.bits - 2n);
  for (let rest = exponent; rest > 0n; rest >>= 1n) {
    if (rest & 1n) result = multiply(crc, square, result);
    square = multiply(crc, square, square);
  }
  return result;
}

const toInteger = (base64: string): bigint => BigInt(`0x${Buffer.from(base64, 'base64').toString('hex')}`);

const toBase64 = (value: bigint, bytes: number): string =>
  Buffer.from(value.toString(16).padStart(bytes * 2, '0'), 'hex').toString('base64');
