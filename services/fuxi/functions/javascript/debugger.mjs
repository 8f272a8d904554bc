/** Runs a call under Node's inspector, for `feitian job debug`. The process was started with `--inspect`. */
import inspector from 'node:inspector';
import { Refusal } from './failures.mjs';

export function awaitDebugger() {
  if (!inspector.url()) throw new Refusal("the inspector can't listen on its port; choose another with --port", 'Killed');
  process.stderr.write(`feitian: waiting for your editor, chrome://inspect, or: node inspect ${new URL(inspector.url()).host}\n`);
  inspector.waitForDebugger();
  // Otherwise Node would wait for the debugger to disconnect.
  process.on('exit', () => inspector.close());
}

/** Pauses at the first line of the function's next call. A session of this thread gets its answers synchronously. Disabling it would cancel the user's step. */
export function stopAtNextCall(target) {
  const session = new inspector.Session();
  session.connect();
  session.post('Debugger.enable');
  globalThis.feitianTarget = target;
  session.post('Runtime.evaluate', { expression: 'feitianTarget' }, (_, { result: { objectId } }) =>
    session.post('Debugger.setBreakpointOnFunctionCall', { objectId }, (_, breakpoint) =>
      session.once('Debugger.paused', () => session.post('Debugger.removeBreakpoint', breakpoint)),
    ),
  );
  delete globalThis.feitianTarget;
}
