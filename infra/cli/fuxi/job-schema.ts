import { z } from 'zod';
import { jobSchema, taskSchema } from '../../../services/fuxi/core/document/document-schema.ts';
import { sortOptionsSchema } from '../../../services/fuxi/core/document/sort-options.ts';
import { INSTANCES_MAX } from '../../../services/fuxi/core/plan/shards.ts';

/** What the Zod schema does not say, by the end of a field's path. Defaults that depend on other fields are filled in after parsing. */
const ADDITIONS: Readonly<Record<string, z.core.JSONSchema.JSONSchema>> = {
  'properties.instances': { anyOf: [{ const: 'auto' }, { type: 'integer', minimum: 1, maximum: INSTANCES_MAX }] },
  'properties.parameters': { additionalProperties: { anyOf: [{ type: 'string' }, { type: 'number' }, { type: 'null' }] } },
  'resources.properties.memoryMiB': { default: 256 },
  'backup.properties.enabled': { default: true },
};

/** The JSON Schema of job documents, for editors. It also allows shorthands of `job submit` (paths without a cluster, local packages) and `$schema`. */
export function jobJsonSchema(): object {
  const schema = z.toJSONSchema(jobSchema, {
    io: 'input',
    unrepresentable: 'any',
    override({ zodSchema, jsonSchema, path }) {
      const isAt = (end: string): boolean => path.join('.').endsWith(end);
      // The names in `after.jobs` are checked after their placeholders are filled in.
      if (jsonSchema.pattern?.includes('pangu:') || isAt('jobs.items')) delete jsonSchema.pattern;
      if (zodSchema === taskSchema.shape.run.unwrap().shape.options) {
        delete jsonSchema.propertyNames;
        Object.assign(jsonSchema, z.toJSONSchema(sortOptionsSchema, { io: 'input' }));
        delete jsonSchema.$schema;
      }
      for (const [end, addition] of Object.entries(ADDITIONS)) if (isAt(end)) Object.assign(jsonSchema, addition);
    },
  });
  return {
    ...schema,
    title: 'Feitian job',
    required: ['name'],
    anyOf: [{ required: ['tasks'] }, { required: ['models'] }],
    properties: { $schema: { type: 'string' }, ...schema.properties },
  };
}
