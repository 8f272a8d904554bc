/**
 * Tracks the replies that may still go to a callback. A socket, a worker or a child process *owes a reply* from when a call starts it or sends it
 * something, until it sends anything back. So the members of an idle pool owe none.
 */
import childProcesses, { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';
import { Worker } from 'node:worker_threads';
import { intercept } from './observe.mjs';

/** `{ what, call }` by peer. */
const owed = new Map();
const unreferenced = new WeakSet();
const childByStream = new WeakMap();
/** The living children that have been sent something. */
const servers = new Set();

export const owedReplies = () => [...owed].filter(([peer]) => !unreferenced.has(peer)).map(([, reply]) => reply);

/** Counts the children that have answered, and wait for the next request. */
export const countIdleChildren = () =>
  [...servers].filter((child) => !owed.has(child) && !unreferenced.has(child) && (child.connected || child.stdin?.writable)).length;

/** @param callOf gives the call that the running code belongs to, if any */
export function trackReplies(callOf) {
  const expect = (what) => (peer) => callOf() && owed.set(peer, { what, call: callOf() });
  const [ofSocket, ofWorker, ofChild, ofHttp] = ['a socket', 'a worker', 'a child process', 'an HTTP request'].map(expect);
  const askChild = (child) => child.exitCode === null && child.signalCode === null && servers.add(child) && ofChild(child);
  for (const { prototype } of [Socket, Worker, ChildProcess]) {
    before(prototype, 'unref', (peer) => unreferenced.add(peer));
    before(prototype, 'ref', (peer) => unreferenced.delete(peer));
  }
  // A listener would change the program, because it keeps the peer's channel open.
  for (const { prototype } of [Worker, ChildProcess])
    before(prototype, 'emit', (peer, event) => ['message', 'exit', 'close'].includes(event) && owed.delete(peer));

  before(Socket.prototype, 'write', (socket) => {
    if (childByStream.has(socket)) askChild(childByStream.get(socket));
    else if (socket.readable) ofSocket(socket);
  });
  before(Socket.prototype, 'push', (socket) => owed.delete(childByStream.get(socket) ?? socket));
  before(Socket.prototype, 'destroy', (socket) => owed.delete(socket));

  process.on('worker', ofWorker);
  before(Worker.prototype, 'postMessage', ofWorker);

  const watchChild = (child) => {
    child.once('exit', () => servers.delete(child));
    for (const stream of child.stdio ?? []) if (stream && stream !== child.stderr) childByStream.set(stream, child);
    if (child.send) before(child, 'send', () => askChild(child));
    return child;
  };
  before(ChildProcess.prototype, 'emit', (child, event) => event === 'spawn' && ofChild(child));
  // The output of `exec` and `execFile` is no reply, because their callback comes at the exit.
  for (const name of ['spawn', 'fork']) intercept(childProcesses, name, (call) => watchChild(call()));
  syncBuiltinESMExports();

  // The body of a response may come long after its first bytes.
  subscribe('http.client.request.start', ({ request }) => ofHttp(request.once('close', () => owed.delete(request))));
}

function before(object, name, observe) {
  intercept(object, name, (call, receiver, args) => {
    observe(receiver, args[0]);
    return call();
  });
}
