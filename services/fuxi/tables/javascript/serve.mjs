/**
 * Calls a user's TypeScript or JavaScript function for each attempt of its task. It reads requests from file descriptor 3 and answers on 4, as JSON
 * lines (see function-messages.ts). The first argument is the URL of the TypeScript loader.
 */
import { createReadStream, read, realpathSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { decoderOf } from './decode.mjs';
import { textPatterns } from './encode.mjs';
import { describe, Refusal, withSyntaxLocation } from './failures.mjs';
import { TableWriter, typeNameOf } from './writer.mjs';

const [REQUESTS, ANSWERS] = [3, 4];
const NEWLINE = 0x0a;
/** Objects take several times the memory of their JSON, so a batch gets this share of its limit in JSON. */
const JSON_SHARE = 0.25;

/** The runner sends one line, and then waits for an answer. */
async function receive() {
  const parts = [];
  while (parts.at(-1)?.at(-1) !== NEWLINE) {
    const { buffer, bytesRead } = await promisify(read)(REQUESTS);
    if (bytesRead === 0) process.exit();
    parts.push(buffer.subarray(0, bytesRead));
  }
  return JSON.parse(Buffer.concat(parts).toString());
}

const send = (message) => writeFileSync(ANSWERS, `${JSON.stringify(message)}\n`);

/** Sends the result of an attempt, after all that the function has printed. */
async function answer(message) {
  await Promise.all([process.stdout, process.stderr].map((stream) => new Promise((written) => stream.write('', written))));
  send(message);
}

async function load({ programDirectory, file, name }) {
  if (/\.[mc]?tsx?$/.test(file)) await registerLoader();
  const module = await import(pathToFileURL(join(programDirectory, file)).href).catch((error) => {
    throw withSyntaxLocation(error, programDirectory, file);
  });
  // The exports of a CommonJS file are the default export.
  const found = module[name] ?? (typeof module.default === 'object' ? module.default?.[name] : undefined);
  if (typeof found !== 'function') {
    const others = Object.keys(module).filter((key) => typeof module[key] === 'function');
    throw new Refusal(
      `${file} exports no function or class "${name}"${others.length > 0 ? `; it has ${others.join(', ')}` : ''}`,
      'ProgramNotFound',
    );
  }
  if (!/^class\b/.test(Function.prototype.toString.call(found))) return found;
  const instance = new found();
  if (typeof instance.run !== 'function') throw new Refusal(`the class ${name} of ${file} has no method run`, 'ProgramNotFound');
  return instance.run.bind(instance);
}

async function registerLoader() {
  try {
    // Importing it registers it, for ES modules and for CommonJS.
    await import(process.argv[2]);
  } catch (error) {
    // An image lacks the loader, but a recent Node strips types itself.
    if (!process.features.typescript) throw new Refusal(`the TypeScript loader can't be read here: ${error.message}`, 'ProgramNotFound');
  }
}

/** Yields the lines of the input, many at a time. */
async function* readLines(directory) {
  for (;;) {
    send({ kind: 'next' });
    const piece = await receive();
    if (!piece) return;
    let rest = '';
    for await (const text of createReadStream(join(directory, piece.file), { encoding: 'utf8', highWaterMark: 1 << 20 })) {
      const lines = text.split('\n');
      lines[0] = rest + lines[0];
      rest = lines.pop();
      yield lines;
    }
  }
}

async function* readBatches(directory, { columns, batch }) {
  const decode = decoderOf({ kind: 'struct', fields: columns });
  let [rows, bytes, isEmpty] = [[], 0, true];
  for await (const lines of readLines(directory))
    for (const line of lines) {
      rows.push(decode(JSON.parse(line)));
      bytes += line.length;
      if (!batch || (rows.length < batch.rows && bytes < batch.bytes * JSON_SHARE)) continue;
      yield rows;
      [rows, bytes, isEmpty] = [[], 0, false];
    }
  if (!batch || rows.length > 0 || (isEmpty && batch.callsIfEmpty)) yield rows;
}

const isRow = (value) =>
  typeNameOf(value) === 'Object' && !(Symbol.iterator in value || Symbol.asyncIterator in value || typeof value.then === 'function');

async function collect(pending, writer) {
  const result = await pending;
  if (result === undefined || result === null) return;
  if (isRow(result)) return writer.add(result);
  if (typeof result === 'object' && Symbol.asyncIterator in result) for await (const item of result) await collect(item, writer);
  else if (typeof result === 'object' && Symbol.iterator in result) {
    for (const item of result)
      if (isRow(item)) writer.add(item);
      else await collect(item, writer);
  } else if (writer instanceof TableWriter)
    throw new Refusal(`the function returned a value of the type ${typeNameOf(result)}, instead of objects or arrays of them`);
}

let call;
let variables = {};

async function run(request) {
  const { directory, input, valueColumns = [], hasOutput } = request;
  const decoded = valueColumns.map(({ name, type }) => [name, decoderOf(type)(request.values[name])]);
  const values = { ...request.values, ...Object.fromEntries(decoded) };
  for (const name in variables) delete process.env[name];
  variables = request.variables;
  Object.assign(process.env, variables);
  for (const [name, pattern] of Object.entries(request.textPatterns)) textPatterns.set(name, pattern);
  call ??= await load(request);
  if (call.length > (input ? 2 : 1))
    throw new Refusal(`${request.name} has ${call.length} parameters, but is called as ${request.name}(${input ? 'rows, ' : ''}values)`);
  let droppedRows = 0;
  const writer = hasOutput ? new TableWriter(directory, input?.columns ?? []) : { add: () => droppedRows++, close: () => [] };
  if (input) for await (const rows of readBatches(directory, input)) await collect(call(rows, values), writer);
  else await collect(call(values), writer);
  return { kind: 'done', segments: writer.close(), droppedRows };
}

const workDirectory = process.cwd();
let programDirectory = workDirectory;
/** An error outside the call may have damaged any state, so the process ends. It is killed, because `exit` would wait for a pending read. */
const failAndEnd = (error) => answer(describe(error, programDirectory)).then(() => process.kill(process.pid, 'SIGKILL'));
process.on('uncaughtException', failAndEnd);
process.once('beforeExit', () => failAndEnd(new Refusal('the function waits for a promise that can never settle', 'ProgramFailed')));
process.setSourceMapsEnabled(true);
for (;;) {
  const request = await receive();
  programDirectory = realpathSync(resolve(workDirectory, request.programDirectory));
  const result = await run({ ...request, programDirectory }).catch((error) => describe(error, programDirectory));
  await new Promise(setImmediate); // Lets an unhandled rejection fail this attempt.
  await answer(result);
}
