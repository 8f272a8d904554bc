/** Ways to observe a user's program through Node's public interfaces. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const OWN_URL = new URL('.', import.meta.url).href;

/** Replaces a method with `around(call, receiver, args)`, which may change `args`. The method keeps its properties, such as `promisify.custom`. */
export function intercept(object, name, around) {
  object[name] = new Proxy(object[name], {
    apply: (method, receiver, args) => around(() => Reflect.apply(method, receiver, args), receiver, args),
  });
}

const asCallSites = (_, sites) => sites;

/** The innermost `count` call sites that have led to the running function `callee`. */
export function callersOf(callee, count) {
  const [{ prepareStackTrace, stackTraceLimit }, trace] = [Error, {}];
  Error.prepareStackTrace = asCallSites;
  Error.stackTraceLimit = count;
  Error.captureStackTrace(trace, callee);
  const { stack } = trace;
  Error.prepareStackTrace = prepareStackTrace;
  Error.stackTraceLimit = stackTraceLimit;
  return Array.isArray(stack) ? stack : []; // V8 gives text while it formats another stack.
}

/** Whether a call site is in the project or in a library. */
export function isInProgram(site) {
  const file = site?.getFileName();
  return Boolean(file) && !file.startsWith('node:') && !file.startsWith(OWN_URL);
}

export const isInProject = (site) => isInProgram(site) && !site.getFileName().includes('/node_modules/');

let gc;

export function collectGarbage() {
  if (!gc) {
    setFlagsFromString('--expose-gc');
    gc = runInNewContext('gc');
  }
  gc();
}
