/**
 * Calls a user's TypeScript or JavaScript function for each attempt of its task. It reads requests from file descriptor 3 and answers on 4, as JSON
 * lines (see function-messages.ts). The arguments are the URLs of `tsx/cjs/api` and `tsx/esm`.
 */

import { read, realpathSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { watchReturn } from './continuations.mjs';
import { Cursor } from './cursor.mjs';
import { textPatterns } from './encode.mjs';
import { describe, Refusal, withSyntaxLocation } from './failures.mjs';
import { KeyCheck } from './keys.mjs';
import { LateRows, PENDING_WARNING } from './late-rows.mjs';
import { findTsconfig, hasTypeScript, isTypeScript, registerLoader } from './loader.mjs';
import { hasUnfinishedWork, startTracking, trackCall } from './pending-work.mjs';
import { rowAsJson, TableReader } from './reader.mjs';
import { Recorder, replay } from './recorder.mjs';
import { watchCallbacks } from './resources.mjs';
import { afterExitListeners, finishWork, runBeforeExit, watchListeners } from './shutdown.mjs';
import { ConstructorArgument, decodeValues, takesValues } from './values.mjs';
import { TableWriter, typeNameOf } from './writer.mjs';

const [REQUESTS, ANSWERS] = [3, 4];
const NEWLINE = 0x0a;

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

async function load({ programDirectory, file, name, hasDebugger }) {
  debugging = hasDebugger ? await import('./debugger.mjs') : undefined;
  debugging?.awaitDebugger();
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
  return found;
}

const isClass = (found) => /^class\b/.test(Function.prototype.toString.call(found));

/** The function itself, or the method `run` of a new instance of the class. */
function callableOf(found, request, inputs) {
  const { name, file } = request;
  if (!isClass(found)) {
    debugging?.stopAtNextCall(found);
    return found;
  }
  argument = Object.keys(inputs).length > 0 || takesValues(found, request) ? new ConstructorArgument(request, inputs) : undefined;
  const instance = argument ? new found(argument.fields) : new found();
  if (typeof instance.run !== 'function') throw new Refusal(`the class ${name} of ${file} has no method run`, 'ProgramNotFound');
  debugging?.stopAtNextCall(instance.run);
  return instance.run.bind(instance);
}

async function useLoader(directory, file) {
  if (!isTypeScript(file) && !findTsconfig(directory, file) && !hasTypeScript(directory)) return;
  const commonJs = await import(process.argv[2]).catch((error) => {
    // A sandbox may hide the loader, but a recent Node strips types itself.
    if (isTypeScript(file) && !process.features.typescript)
      throw new Refusal(`the TypeScript loader can't be read here: ${error.message}`, 'ProgramNotFound');
  });
  if (commonJs) await registerLoader({ commonJs, importHook: () => import(process.argv[3]) }, directory, file);
}

function nextPiece(table) {
  send({ kind: 'next', table });
  return receive();
}

function awaitTurn() {
  send({ kind: 'turn' });
  return receive();
}

const isRow = (value) =>
  typeNameOf(value) === 'Object' &&
  !(Symbol.iterator in value || Symbol.asyncIterator in value || typeof value.then === 'function' || typeof value.toJSON === 'function');

async function collect(pending, writer, late) {
  const result = await pending;
  if (result === undefined || result === null) return;
  if (isRow(result)) writer.add(result);
  else if (typeof result === 'object' && Symbol.asyncIterator in result) for await (const item of result) await collect(item, writer, late);
  else if (typeof result === 'object' && Symbol.iterator in result) {
    for (const item of result)
      if (isRow(item)) writer.add((late.last = item));
      else await collect(item, writer, late);
  } else if (!writer.drops) {
    const row = result.toJSON?.();
    if (!isRow(row))
      throw new Refusal(`the function returned a value of the type ${typeNameOf(result)}, instead of objects or arrays of them`);
    writer.add(row);
  }
  if (Array.isArray(result) || result instanceof Set || isRow(result)) late.last = result;
  if (Array.isArray(result) && !writer.drops) await late.note(result);
}

let debugging;
/** The user's function or class. */
let exported;
/** What the constructor of the class got, if anything. */
let argument;
let call;
let variables = {};
let unfinished = () => [];
/** Gives the result of the running attempt, if the function ends its process with the code 0. */
let onExit;

/** The request of one attempt. Its public methods are the steps of function-messages.ts. */
class Attempt {
  #request;
  #reader;
  #writer;
  #values;
  #cursor;
  #droppedRows = 0;
  #warnings = new Set();

  constructor(request) {
    const { directory, input, hasOutput } = request;
    for (const name in variables) delete process.env[name];
    variables = request.variables;
    Object.assign(process.env, variables);
    for (const [name, pattern] of Object.entries(request.textPatterns)) textPatterns.set(name, pattern);
    this.#request = request;
    this.#cursor = request.cursor && new Cursor(request.cursor);
    this.#reader = input && new TableReader(directory, input, nextPiece);
    this.#writer = hasOutput
      ? new TableWriter(directory, input?.columns ?? [])
      : { add: () => this.#droppedRows++, close: () => [], drops: true };
  }

  async load() {
    const { directory, input, name, tables, directories } = this.#request;
    const inputs = { ...directories };
    for (const [table, columns] of Object.entries(tables))
      inputs[table] = await new TableReader(join(directory, `table-${table}`), { columns }, () => nextPiece(table)).firstBatch();
    this.#values = {
      ...decodeValues(this.#request),
      ...inputs,
      ...(this.#cursor && { cursor: this.#cursor.given }),
    };
    exported ??= await load(this.#request);
    const isOutdated = argument ? !argument.update(this.#request) : isClass(exported) && takesValues(exported, this.#request);
    if (isOutdated) call = undefined;
    call ??= callableOf(exported, this.#request, inputs);
    if (call.length > (input ? 2 : 1))
      throw new Refusal(`${name} has ${call.length} parameters, but is called as ${name}(${input ? 'rows, ' : ''}values)`);
  }

  async call({ isRecorded, ...step }) {
    const { directory, hasOutput } = this.#request;
    const recorder = hasOutput && isRecorded && new Recorder(this.#writer, join(directory, 'calls'));
    try {
      return await this.#call(step, recorder);
    } catch (error) {
      if (recorder) recorder.discard();
      throw error;
    }
  }

  async #call({ files, out, ...range }, recorder) {
    const { input, hasOutput, hasSteps, waitMsMax, key } = this.#request;
    const check = key && new KeyCheck(recorder || this.#writer, key);
    const rowsOf = (result) => (this.#cursor ? this.#cursor.rowsOf(result) : result);
    const warn = () => hasOutput && this.#warnings.add(PENDING_WARNING);
    if (out) process.env.FEITIAN_OUT = this.#values.out = out;
    this.#droppedRows = 0;
    onExit = () => {
      if (input?.batch || hasSteps)
        throw new Refusal('the function called process.exit(0), which would leave out later batches; return instead');
      return { kind: 'done', segments: this.#writer.close(), droppedRows: this.#droppedRows, unfinished: ['called process.exit'] };
    };
    for await (const takeRows of files ? [() => files.splice(0)] : (this.#reader?.batches(range) ?? [undefined])) {
      if (this.#request.hasRate) await awaitTurn();
      const late = new LateRows();
      await trackCall(async (tracked) => {
        const pending = takeRows ? call(check ? check.expect(takeRows()) : takeRows(), this.#values) : call(this.#values);
        watchReturn(tracked, pending);
        const result = await pending;
        const rows = this.#cursor ? result?.rows : result;
        late.isOneRow = isRow(rows);
        // A generator or a list of promises has yet to do its work.
        if (late.isOneRow || (Array.isArray(rows) && rows.every(isRow))) {
          if (tracked.waitingAtReturn > 0) warn();
          watchCallbacks(tracked.startMs, warn);
        }
        await nextTurn(); // Work that needs no I/O is complete by then, so the rows don't depend on the order of microtasks.
        await collect(rowsOf(result), check || recorder || this.#writer, late);
        watchCallbacks(tracked.startMs, warn);
      });
      if (hasOutput) for (const warning of await late.wait(waitMsMax)) this.#warnings.add(warning);
    }
    if (out && hasSteps) await finishWork({ waitMsMax, hasOutput: true });
    return { ...(recorder ? recorder.flush() : { offset: 0, length: 0 }), droppedRows: this.#droppedRows };
  }

  replay({ records }) {
    for (const record of records) replay({ ...record, path: join(this.#request.directory, record.path) }, this.#writer);
  }

  async row({ row, keepsFrom }) {
    return { text: rowAsJson((await this.#reader.firstBatch({ from: row, to: row + 1, keepsFrom }))[0]) };
  }

  async probe() {
    return { unfinished: (await hasUnfinishedWork()) ? ['pending work'] : unfinished() };
  }

  async finish() {
    await this.#reader?.close();
    await finishWork(this.#request);
    const segments = this.#writer.close();
    const cursor = this.#cursor?.next(this.#droppedRows > 0 || segments.some(({ rows }) => rows > 0));
    return { segments, droppedRows: this.#droppedRows, unfinished: unfinished(), cursor, warnings: [...this.#warnings] };
  }
}

let attempt;

async function run(request) {
  if (request.step) return attempt[request.step](request);
  programDirectory = realpathSync(resolve(workDirectory, request.programDirectory));
  lastRequest = { ...request, programDirectory };
  attempt = new Attempt(lastRequest);
  if (request.hasSteps) return {};
  await attempt.load();
  await attempt.call({ files: request.input?.files, out: request.out });
  return attempt.finish();
}

async function end(request) {
  if (request) await runBeforeExit(request);
  await flushLog();
  process.exit();
}

const workDirectory = process.cwd();
let programDirectory = workDirectory;
/** An error outside the call may have damaged any state, so the process ends. It is killed, because `exit` would wait for a pending read. */
const failAndEnd = (error) =>
  answer({ ...describe(error, programDirectory), isEnding: true }).then(() => process.kill(process.pid, 'SIGKILL'));
process.on('uncaughtException', failAndEnd);
// The first process of a namespace has no default action for a signal.
if (process.pid === 1) process.on('SIGTERM', () => process.listenerCount('SIGTERM') === 1 && process.exit(143));
afterExitListeners(
  (code) => code === 0 && onExit && send(onExit()),
  (error) => send(describe(error, programDirectory)),
);
process.setSourceMapsEnabled(true);
await flushLog(); // Opens the streams, so that they don't count as work of the function.
let lastRequest;
for (let request = await receive(); request.kind !== 'end'; request = await receive()) {
  const result = await run(request).then(
    (result) => ({ kind: 'done', ...result }),
    (error) => describe(error, programDirectory),
  );
  onExit = undefined;
  await nextTurn(); // Lets an unhandled rejection fail this attempt.
  await answer(result);
}
await end(lastRequest).catch(failAndEnd);
