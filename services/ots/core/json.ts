/** Type checks for the JSON of a request, with DynamoDB's error messages. */
import type { OtsError } from '../contract.ts';
import { malformed } from './errors.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

function wrongType(json: unknown, wanted: string): OtsError {
  if (Array.isArray(json)) return malformed(`Unrecognized collection type class java.lang.${wanted}`);
  if (typeof json === 'object') return malformed('Start of structure or map found where not expected');
  const token = typeof json === 'boolean' ? String(json) : typeof json;
  return malformed(`${token.toUpperCase()}_VALUE cannot be converted to ${wanted}`);
}

export function asText(json: unknown): string {
  if (typeof json !== 'string') throw wrongType(json, 'String');
  // A lone surrogate has no UTF-8 encoding, so two such keys would collide.
  if (/\p{Surrogate}/u.test(json)) throw malformed('A string is not well-formed Unicode');
  return json;
}

export function asBoolean(json: unknown): boolean {
  if (typeof json !== 'boolean') throw wrongType(json, 'Boolean');
  return json;
}

export function asNumber(json: unknown): number {
  if (typeof json !== 'number') throw wrongType(json, 'Integer');
  return json;
}

export function asList(json: unknown): readonly unknown[] {
  if (!Array.isArray(json)) throw malformed('Unexpected field type');
  return json;
}

export function asObject(json: unknown): JsonObject {
  if (typeof json !== 'object' || json === null || Array.isArray(json)) throw malformed('Unexpected field type');
  return json as JsonObject;
}
