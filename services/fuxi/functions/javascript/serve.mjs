/**
 * Calls a user's TypeScript or JavaScript function for each attempt of its task. It reads requests from file descriptor 3 and answers on 4, as JSON
 * lines (see function-messages.ts). The arguments are the URLs of `tsx/cjs/api` and `tsx/esm`.
 */
import { closeSync, openSync, read, readSync, realpathSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { StringDecoder } from 'node:string_decoder';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { decoderOf } from './decode.mjs';
import { textPatterns } from './encode.mjs';
import { describe, Refusal, withSyntaxLocation } from './failures.mjs';
import { awaitLateRows } from './late-rows.mjs';
import { findTsconfig, hasTypeScript, isTypeScript, registerLoader } from './loader.mjs';
import { startTracking, takeLateSettlement, trackCall } from './pending-work.mjs';
import { afterExitListeners, finishWork, runBeforeExit, watchListeners } from './shutdown.mjs';
import { TableWriter, typeNameOf } from './writer.mjs';

const [REQUESTS, ANSWERS] = [3, 4];
const NEWLINE = 0x0a;
/** Objects take several times the memory of their JSON, so a batch gets this share of its limit in JSON. */
const JSON_SHARE = 0.25;
/** The result has not changed, but it may be a copy of rows that have. */
const LATE_PROMISE_WARNING = 'feitian: the function returned before its promises had settled; if rows are missing, await them\n';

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

const flushLog = () => Promise.all([process.stdout, process.stderr].map((stream) => new Promise((written) => stream.write('', written))));

/** Sends the result of an attempt, after all that the function has printed. */
async function answer(message) {
  await flushLog();
  send(message);
}

async function load({ programDirectory, file, name }) {
  await useLoader(programDirectory, file);
  unfinished = watchListeners();
  startTracking(() => failAndEnd(new Refusal('the function waits for a promise that can never settle', 'ProgramFailed')));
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

async function useLoader(directory, file) {
  if (!isTypeScript(file) && !findTsconfig(directory, file) && !hasTypeScript(directory)) return;
  const commonJs = await import(process.argv[2]).catch((error) => {
    // An image lacks the loader, but a recent Node strips types itself.
    if (isTypeScript(file) && !process.features.typescript)
      throw new Refusal(`the TypeScript loader can't be read here: ${error.message}`, 'ProgramNotFound');
  });
  if (commonJs) await registerLoader({ commonJs, importHook: () => import(process.argv[3]) }, directory, file);
}

/** Yields the lines of the input, many at a time. The reads are synchronous, so that all pending work is the function's. */
async function* readLines(directory) {
  const block = Buffer.allocUnsafe(1 << 20);
  for (;;) {
    send({ kind: 'next' });
    const piece = await receive();
    if (!piece) return;
    const [descriptor, decoder] = [openSync(join(directory, piece.file)), new StringDecoder()];
    let rest = '';
    for (let length = readSync(descriptor, block); length > 0; length = readSync(descriptor, block)) {
      const lines = decoder.write(block.subarray(0, length)).split('\n');
      lines[0] = rest + lines[0];
      rest = lines.pop();
      yield lines;
    }
    closeSync(descriptor);
  }
}

/** Yields for each batch a function that takes its rows. So nothing here keeps them from the garbage collector. */
async function* readBatches(directory, { columns, batch }) {
  const decode = decoderOf({ kind: 'struct', fields: columns });
  const rows = [];
  let [bytes, isEmpty] = [0, true];
  const add = (line) => rows.push(decode(JSON.parse(line)));
  const take = () => rows.splice(0);
  for await (const lines of readLines(directory))
    for (const line of lines) {
      add(line);
      bytes += line.length;
      if (!batch || (rows.length < batch.rows && bytes < batch.bytes * JSON_SHARE)) continue;
      yield take;
      [bytes, isEmpty] = [0, false];
    }
  if (!batch || rows.length > 0 || (isEmpty && batch.callsIfEmpty)) yield take;
}

const isRow = (value) =>
  typeNameOf(value) === 'Object' &&
  !(Symbol.iterator in value || Symbol.asyncIterator in value || typeof value.then === 'function' || typeof value.toJSON === 'function');

/** @param last gets the array or row that the function has given last */
async function collect(pending, writer, last) {
  const result = await pending;
  if (result === undefined || result === null) return;
  if (isRow(result)) writer.add(result);
  else if (typeof result === 'object' && Symbol.asyncIterator in result) for await (const item of result) await collect(item, writer, last);
  else if (typeof result === 'object' && Symbol.iterator in result) {
    for (const item of result)
      if (isRow(item)) writer.add((last[0] = item));
      else await collect(item, writer, last);
  } else if (writer instanceof TableWriter) {
    const row = result.toJSON?.();
    if (!isRow(row))
      throw new Refusal(`the function returned a value of the type ${typeNameOf(result)}, instead of objects or arrays of them`);
    writer.add(row);
  }
  if (Array.isArray(result) || result instanceof Set || isRow(result)) last[0] = result;
}

let call;
let variables = {};
let unfinished = () => [];
/** Gives the result of the running attempt, if the function ends its process with the code 0. */
let onExit;

async function run(request) {
  const { directory, input, valueColumns = [], hasOutput, waitMsMax } = request;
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
  const callOnce = async (takeRows) => {
    const last = [];
    await trackCall(async () => collect(await afterMicrotasks(takeRows ? call(takeRows(), values) : call(values)), writer, last));
    if (hasOutput) await awaitLateRows(last, waitMsMax);
  };
  onExit = () => {
    if (input?.batch) throw new Refusal('the function called process.exit(0), which would leave out later batches; return instead');
    return { kind: 'done', segments: writer.close(), droppedRows, unfinished: ['called process.exit'] };
  };
  if (input) for await (const takeRows of readBatches(directory, input)) await callOnce(takeRows);
  else await callOnce();
  await finishWork(request);
  if (takeLateSettlement() && hasOutput) process.stderr.write(LATE_PROMISE_WARNING);
  return { kind: 'done', segments: writer.close(), droppedRows, unfinished: unfinished() };
}

/** Work that needs no I/O is complete by then, so the rows don't depend on the order of microtasks. */
async function afterMicrotasks(pending) {
  const result = await pending;
  await nextTurn();
  return result;
}

async function end(request) {
  if (request) await runBeforeExit(request);
  await flushLog();
  process.exit();
}

const workDirectory = process.cwd();
let programDirectory = workDirectory;
/** An error outside the call may have damaged any state, so the process ends. It is killed, because `exit` would wait for a pending read. */
const failAndEnd = (error) => answer(describe(error, programDirectory)).then(() => process.kill(process.pid, 'SIGKILL'));
process.on('uncaughtException', failAndEnd);
afterExitListeners(
  (code) => code === 0 && onExit && send(onExit()),
  (error) => send(describe(error, programDirectory)),
);
process.setSourceMapsEnabled(true);
await flushLog(); // Opens the streams, so that they don't count as work of the function.
let lastRequest;
for (let request = await receive(); request.kind !== 'end'; request = await receive()) {
  programDirectory = realpathSync(resolve(workDirectory, request.programDirectory));
  lastRequest = { ...request, programDirectory };
  const result = await run(lastRequest).catch((error) => describe(error, programDirectory));
  onExit = undefined;
  await nextTurn(); // Lets an unhandled rejection fail this attempt.
  await answer(result);
}
await end(lastRequest).catch(failAndEnd);
