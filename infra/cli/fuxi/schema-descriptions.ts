/** Copies the comments of TypeScript interfaces into a JSON Schema of the same shape, so that editors show the same help for both. */
import type { z } from 'zod';

type Schema = z.core.JSONSchema.JSONSchema;

const INTERFACE = /^export interface (\w+) \{$(.*?)^\}/gms;
const FIELD = /(?:\/\*\*((?:(?!\*\/).)*)\*\/\s*)?^ {2}(\w+)\??: ([^\n]*)/gms;

/** @param type a TypeScript type, which may name interfaces of `declarations` */
export function describeFields(schema: Schema, type: string, declarations: string): void {
  for (const inner of [schema.anyOf, schema.items, schema.additionalProperties].flat())
    if (typeof inner === 'object') describeFields(inner, type, declarations);
  const bodies = [...declarations.matchAll(INTERFACE)].flatMap(([, name, body]) => (type.split(/\W/).includes(name!) ? [body!] : []));
  for (const [, comment, name, fieldType] of bodies.join('').matchAll(FIELD)) {
    const field = schema.properties?.[name!];
    if (typeof field !== 'object') continue;
    if (comment) field.description = plainText(comment);
    describeFields(field, fieldType!, declarations);
  }
}

const plainText = (comment: string): string =>
  comment
    .replace(/\n\s*\*?/g, '')
    .replace('@default', 'Default:')
    .trim();
