/** The entry point of the snapshot for node-with-snapshot.cc. It must load no module: with `node:v8` in it, a worker thread crashes on `node:net`. */
const { Console } = console;

// Node clears this property when it writes a snapshot.
Object.defineProperty(console, 'Console', { get: () => Console, set() {} });
