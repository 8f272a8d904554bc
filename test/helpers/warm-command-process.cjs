/**
 * Runs the compiled `feitian` command once for each message of warm-command.ts. Each run has its own instances of all modules, except those of
 * Temporal's protocol buffers, and ends as a process would: when nothing keeps the event loop alive.
 */
const { fstatSync, readdirSync } = require('node:fs');
const { Socket } = require('node:net');
const { load } = require('../../infra/bin/start.cjs');

const [command, endMark] = process.argv.slice(2);
const RUNS_MAX = 60;
const SHARED = /node_modules\/(@temporalio\/proto|@?protobufjs|long)\//;

const run = load(process.env.FEITIAN_BUILD, 'main', shareModules);
const streams = [process.stdout, process.stderr];
const socketsAtStart = countSockets();
const timers = [];
const sockets = [];
let runsLeft = RUNS_MAX;

for (const name of ['setTimeout', 'setInterval'])
  globalThis[name] = new Proxy(globalThis[name], { apply: (start, _, args) => timers[timers.push(start(...args)) - 1] });

Socket.prototype.connect = new Proxy(Socket.prototype.connect, {
  apply: (connect, socket, args) => sockets[sockets.push(connect.apply(socket, args)) - 1],
});

// Standard input can be read only once.
const { get: openStdin } = Object.getOwnPropertyDescriptor(process, 'stdin');
Object.defineProperty(process, 'stdin', {
  get() {
    runsLeft = 0;
    return openStdin();
  },
});

// The logger of each run adds a listener for `exit`, and Node would warn of that on standard error.
process.setMaxListeners(0);
process.on('disconnect', () => process.exit());
process.on('message', (args) => {
  const env = JSON.stringify(process.env);
  process.argv = [process.execPath, command, ...args];
  process.channel.unref();
  process.once('beforeExit', () => {
    // A command does not wait for the other side of a connection that it has closed.
    for (const socket of sockets.splice(0)) if (socket.writableEnded) socket.destroy();
    // If the next command could notice this one, the process exits.
    if (--runsLeft > 0 && countSockets() === socketsAtStart && env === JSON.stringify(process.env)) finishRun();
  });
  run();
});

function finishRun() {
  for (const timer of timers.splice(0)) clearTimeout(timer);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.removeAllListeners(signal);
  for (const stream of streams) stream.removeAllListeners('error').write(`${endMark}${process.exitCode ?? 0}\n`);
  process.exitCode = undefined;
  process.channel.ref();
}

/** Wraps esbuild's helper `__commonJS`, which gets `{ [path]: factory }` and returns the module's `require`. */
function shareModules(code) {
  const shared = new Map();
  globalThis.shareModule = (define) => (module) => {
    const [path] = Object.keys(module);
    if (SHARED.test(path) && !shared.has(path)) shared.set(path, define(module));
    return shared.get(path) ?? define(module);
  };
  return code.replace('var __export =', '__commonJS = shareModule(__commonJS); $&');
}

function countSockets() {
  return readdirSync('/dev/fd').filter((fd) => {
    try {
      return fstatSync(Number(fd)).isSocket();
    } catch {
      return false; // the directory that was listed
    }
  }).length;
}
