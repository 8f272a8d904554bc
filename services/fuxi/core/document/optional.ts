import { z } from 'zod';

/** An optional field with its help for editors. Unlike `describe`, it does not copy the schema, which each start of a workflow would pay for. */
export function optional<Schema extends z.ZodType>(schema: Schema, description: string): z.ZodOptional<Schema> {
  const field = schema.optional();
  z.globalRegistry.add(field, { description });
  return field;
}
