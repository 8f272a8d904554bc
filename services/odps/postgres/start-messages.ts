import { ByteReader } from './byte-reader.ts';
import { PostgresError } from './postgres-error.ts';

/** A Postgres client's first message, which has no type byte. */
export type StartMessage =
  | { readonly kind: 'tls' | 'gss' }
  | { readonly kind: 'cancel'; readonly key: string }
  | { readonly kind: 'start'; readonly minor: number; readonly parameters: ReadonlyMap<string, string> };

const CANCEL = 80_877_102;
const TLS = 80_877_103;
const GSS = 80_877_104;

export function readStartMessage(body: Buffer): StartMessage {
  const reader = new ByteReader(body);
  const code = reader.uint32();
  if (code === TLS) return { kind: 'tls' };
  if (code === GSS) return { kind: 'gss' };
  if (code === CANCEL) return { kind: 'cancel', key: reader.bytes(reader.remaining).toString('hex') };
  if (code >>> 16 !== 3) throw new PostgresError('protocolViolation', 'only version 3 of the Postgres protocol is supported');
  const parameters = new Map<string, string>();
  for (let name = reader.cString(); name !== ''; name = reader.cString()) parameters.set(name, reader.cString());
  return { kind: 'start', minor: code & 0xffff, parameters };
}
