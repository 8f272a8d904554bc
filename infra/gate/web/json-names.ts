import type { Enum, Field, Type } from 'protobufjs';

export function fieldOf(type: Type, name: string): Field | undefined {
  const camelCase = name.replaceAll(/_(.)/g, (_, letter: string) => letter.toUpperCase());
  return type.fieldsArray.find((field) => field.name === camelCase)?.resolve() as Field | undefined;
}

/** Temporal's JSON also allows `BufferOne` for `SCHEDULE_OVERLAP_POLICY_BUFFER_ONE`, and the UI sends such names. Expands them at any depth. */
export function withFullEnumNames(type: Type | Enum | null | undefined, json: unknown): unknown {
  if (!type) return json;
  if (Array.isArray(json)) return json.map((each) => withFullEnumNames(type, each));
  if ('values' in type) return typeof json === 'string' ? fullName(type, json) : json;
  return mapValues(json, (value, name) => {
    const field = fieldOf(type, name);
    const expand = (each: unknown): unknown => withFullEnumNames(field?.resolvedType, each);
    return field?.map ? mapValues(value, expand) : expand(value);
  });
}

function fullName({ values, valuesById }: Enum, name: string): string {
  const prefix = valuesById[0]?.replace(/UNSPECIFIED$/, '') ?? '';
  const full = prefix + name.replaceAll(/(?<=.)[A-Z]/g, '_$&').toUpperCase();
  return full in values ? full : name;
}

function mapValues(json: unknown, change: (value: unknown, name: string) => unknown): unknown {
  if (typeof json !== 'object' || json === null || Array.isArray(json)) return json;
  return Object.fromEntries(Object.entries(json).map(([name, value]) => [name, change(value, name)]));
}
