/** Encodes the lower and upper bounds of columns for Iceberg manifests (appendix D of the specification). */
import { DAY_MICROS, microsOf } from '../../base/sql-time.ts';

/** Encodes `value`, in DuckDB's text format, as the Iceberg `type`. Undefined (no pruning) for infinity, a year after 9999 and the like. */
export function boundOf(type: string, value: string, end: 'lower' | 'upper'): Buffer | undefined {
  switch (type) {
    case 'boolean':
      return Buffer.from([Number(value)]);
    case 'int':
      return numberBytes(4, (bytes) => bytes.writeInt32LE(Number(value)));
    case 'long':
      return numberBytes(8, (bytes) => bytes.writeBigInt64LE(BigInt(value)));
    case 'float':
    case 'double': {
      // DuckDB's `inf` parses as NaN here, which the specification forbids as a bound.
      if (!Number.isFinite(Number(value))) return undefined;
      const number = signedZero(Number(value), end);
      return type === 'float'
        ? numberBytes(4, (bytes) => bytes.writeFloatLE(number))
        : numberBytes(8, (bytes) => bytes.writeDoubleLE(number));
    }
    case 'string':
      return Buffer.from(value);
    case 'date': {
      const micros = microsOf(value);
      return micros === undefined ? undefined : numberBytes(4, (bytes) => bytes.writeInt32LE(Number(micros / DAY_MICROS)));
    }
    case 'time':
    case 'timestamp':
    case 'timestamptz': {
      const micros = microsOf(type === 'time' ? `1970-01-01 ${value}` : value);
      return micros === undefined ? undefined : numberBytes(8, (bytes) => bytes.writeBigInt64LE(micros));
    }
    default:
      return type.startsWith('decimal') ? twosComplement(BigInt(value.replace('.', ''))) : undefined;
  }
}

/** Iceberg sorts -0 before 0, while DuckDB treats them as equal. */
const signedZero = (value: number, end: 'lower' | 'upper'): number => (value === 0 ? (end === 'lower' ? -0 : 0) : value);

function numberBytes(size: number, write: (bytes: Buffer) => void): Buffer {
  const bytes = Buffer.alloc(size);
  write(bytes);
  return bytes;
}

/** Encodes an integer as big-endian two's complement, in as few bytes as possible. */
function twosComplement(value: bigint): Buffer {
  let size = 1;
  while (BigInt.asIntN(size * 8, value) !== value) size++;
  return Buffer.from(
    BigInt.asUintN(size * 8, value)
      .toString(16)
      .padStart(size * 2, '0'),
    'hex',
  );
}
