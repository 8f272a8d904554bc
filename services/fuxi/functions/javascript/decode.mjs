/** Converts a function's input from the JSON lines that DuckDB writes (see json-rows.ts) to JavaScript's values. */

export const INTEGER_BITS = {
  TINYINT: 8,
  SMALLINT: 16,
  INTEGER: 32,
  BIGINT: 64,
  HUGEINT: 128,
  UTINYINT: 8,
  USMALLINT: 16,
  UINTEGER: 32,
  UBIGINT: 64,
  UHUGEINT: 128,
};

const toInteger = (text) => (Number.isSafeInteger(Number(text)) ? Number(text) : BigInt(text));
const toDouble = (text) => (text === 'inf' ? Infinity : text === '-inf' ? -Infinity : Number(text));
const toIsoTimestamp = (text) => text.replace(/^(\d{4}-\d\d-\d\d) (\d)/, '$1T$2');

const DECODERS = {
  ...Object.fromEntries([...Object.keys(INTEGER_BITS), 'BIGNUM'].map((name) => [name, toInteger])),
  BOOLEAN: (text) => text === 'true',
  FLOAT: toDouble,
  DOUBLE: toDouble,
  BLOB: (text) => Buffer.from(text, 'base64'),
  TIMESTAMP: toIsoTimestamp,
  TIMESTAMP_S: toIsoTimestamp,
  TIMESTAMP_MS: toIsoTimestamp,
  TIMESTAMP_NS: toIsoTimestamp,
  'TIMESTAMP WITH TIME ZONE': toIsoTimestamp,
};

export function decoderOf(type) {
  const decode = nonNullDecoderOf(type);
  return (value) => (value === null ? null : decode(value));
}

function nonNullDecoderOf(type) {
  if (type.kind === 'list') {
    const item = decoderOf(type.item);
    return (items) => items.map(item);
  }
  if (type.kind === 'map') {
    const [key, value] = [type.key, type.value].map(decoderOf);
    return (entries) => new Map(entries.map((entry) => [key(entry.f0), value(entry.f1)]));
  }
  if (type.kind !== 'struct') return DECODERS[type.name] ?? ((text) => text);
  const fields = type.fields.map((field, i) => ({ name: field.name, key: `f${i}`, decode: decoderOf(field.type) }));
  // With a template, a field called `__proto__` is assigned like any other.
  const template = Object.fromEntries(fields.map(({ name }) => [name, null]));
  return (encoded) => {
    const struct = { ...template };
    for (const { name, key, decode } of fields) struct[name] = decode(encoded[key]);
    return struct;
  };
}
