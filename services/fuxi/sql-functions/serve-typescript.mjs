/**
 * Runs a user-defined SQL function. Reads requests from file descriptor 3 and responds on 4, as JSON with a four-byte length prefix. The first
 * message carries the TypeScript source, with types stripped. Later messages carry the arguments for many rows, as one array per parameter.
 */
import { readSync, writeFileSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';

const READ = { bigint: BigInt, double: Number };

/** Encoders by type. Each returns undefined for a value of the wrong type. */
const WRITE = {
  text: (value) => (typeof value === 'string' ? value : undefined),
  boolean: (value) => (typeof value === 'boolean' ? value : undefined),
  integer: writeInteger,
  bigint: writeInteger,
  double(value) {
    if (typeof value !== 'number') return undefined;
    // JSON can't represent NaN, infinities or -0.
    return Number.isFinite(value) && !Object.is(value, -0) ? value : Object.is(value, -0) ? '-0' : String(value);
  },
  decimal: (value) => (['string', 'number', 'bigint'].includes(typeof value) ? String(value) : undefined),
  date: (value) => (typeof value === 'string' ? value : undefined),
  timestamp: (value) => (typeof value === 'string' ? value : undefined),
};

function writeInteger(value) {
  return typeof value === 'bigint' || Number.isSafeInteger(value) ? String(value) : undefined;
}

function receive() {
  const read = (length) => {
    const bytes = Buffer.allocUnsafe(length);
    for (let at = 0; at < length; ) {
      const count = readSync(3, bytes, at, length - at, null);
      if (count === 0) process.exit();
      at += count;
    }
    return bytes;
  };
  return JSON.parse(read(read(4).readUInt32LE()).toString());
}

function send(answer) {
  const text = Buffer.from(JSON.stringify({ ...answer, printed }));
  printed = '';
  const bytes = Buffer.concat([Buffer.alloc(4), text]);
  bytes.writeUInt32LE(text.length);
  for (let at = 0; at < bytes.length; ) at += writeSync(4, bytes, at);
}

async function load({ name, program }) {
  const file = join(tmpdir(), `${name}.mjs`);
  writeFileSync(file, program);
  const exported = Object.entries(await import(pathToFileURL(file).href));
  const found = exported.find(([key, value]) => key.toLowerCase() === name && typeof value === 'function');
  if (!found) throw new Error(`the program exports no function ${name}`);
  return found[1];
}

function call(apply, { parameters, returns, isStrict }, { columns, rows }) {
  const lists = columns.map((column, i) => {
    const read = READ[parameters[i]];
    return read ? column.map((value) => (value === null ? null : read(value))) : column;
  });
  const write = WRITE[returns];
  const values = [];
  for (let row = 0; row < rows; row++) {
    const given = lists.map((list) => list[row]);
    const value = isStrict && given.includes(null) ? null : apply(...given);
    const written = value === null || value === undefined ? null : write(value);
    if (written === undefined) return { wrong: `${inspect(value).slice(0, 200)} (${typeof value})` };
    values.push(written);
  }
  return { values };
}

/** The error's message, with the line of the user's source that threw it. */
function explain(error, { name }) {
  if (!(error instanceof Error)) return inspect(error).slice(0, 200);
  const line = error.stack?.split(`${name}.ts:`)[1]?.match(/^\d+/);
  return `${error.name}: ${error.message}${line ? ` (line ${line})` : ''}`;
}

// The function's stdout and stderr, for the log. They are sent with the responses, because the parent reads no other pipe while it waits.
let printed = '';
const print = (bytes) => {
  printed += typeof bytes === 'string' ? bytes : Buffer.from(bytes).toString();
  return true;
};
process.stdout.write = print;
process.stderr.write = print;
process.setSourceMapsEnabled(true);

const definition = receive();
let apply;
for (;;) {
  let answer = {};
  try {
    if (apply) answer = call(apply, definition, receive());
    else apply = await load(definition);
  } catch (error) {
    answer = { error: explain(error, definition) };
  }
  send(answer);
}
