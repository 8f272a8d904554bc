/** Tracks the open streams, sockets and workers that the project's code listens to. Nothing tells whether they will send more. */
import { EventEmitter } from 'node:events';
import { callersOf, isInProgram, isInProject } from './observe.mjs';

const MESSAGES = ['data', 'line', 'message'];
const ENDS = ['end', 'close', 'exit'];

const isOpen = new WeakMap();

/** @param callOf gives the call that the running code belongs to, if any. Its `emitters` gets weak references */
export function trackListeners(callOf) {
  const add = EventEmitter.prototype.on;
  function on(event, listener) {
    const call = MESSAGES.includes(event) && callOf();
    if (call && isInProject(callersOf(on, 4).find(isInProgram))) {
      call.emitters.push(new WeakRef(this));
      if (!isOpen.has(this)) for (const end of ENDS) add.call(this, end, markEnded);
      isOpen.set(this, true);
    }
    return add.call(this, event, listener);
  }
  Object.assign(EventEmitter.prototype, { on, addListener: on });
}

function markEnded() {
  isOpen.set(this, false);
}

export const isListening = ({ emitters }) =>
  emitters
    .map((reference) => reference.deref())
    .some((emitter) => isOpen.get(emitter) && emitter.readable !== false && MESSAGES.some((event) => emitter.listenerCount(event) > 0));
