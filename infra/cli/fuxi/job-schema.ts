import { z } from 'zod';
import { jobSchema } from '../../../services/fuxi/core/document-schema.ts';
import { INSTANCES_MAX } from '../../../services/fuxi/core/shards.ts';
import { sortOptionsSchema } from '../../../services/fuxi/core/sort-options.ts';

/** The JSON Schema of job documents, for editors. It also allows shorthands of `job submit` (paths without a cluster, local packages) and `$schema`. */
export function jobJsonSchema(): object {
  const schema = z.toJSONSchema(jobSchema, {
    io: 'input',
    unrepresentable: 'any',
    override({ jsonSchema, path }) {
      if (jsonSchema.pattern?.includes('pangu:')) delete jsonSchema.pattern;
      if (path.at(-1) === 'options') {
        delete jsonSchema.propertyNames;
        Object.assign(jsonSchema, z.toJSONSchema(sortOptionsSchema, { io: 'input' }));
        delete jsonSchema.$schema;
      }
      if (path.at(-1) === 'instances') jsonSchema.anyOf = [{ const: 'auto' }, { type: 'integer', minimum: 1, maximum: INSTANCES_MAX }];
    },
  });
  return { ...schema, title: 'Feitian job', properties: { $schema: { type: 'string' }, ...schema.properties } };
}
