/**
 * Preloaded by Node.js before the app. Many servers listen on localhost only, where a router on another host can't reach them. On the app's assigned
 * port, this makes them listen on all addresses.
 */
const { Server } = require('node:net');

const { listen } = Server.prototype;
const isReplaced = (port, host) =>
  port !== undefined && String(port) === process.env.PORT && /^(localhost|127(\.\d+){3}|::1)$/i.test(String(host));

/** The arguments are `(options, callback)` or `(port, host, backlog, callback)`; all but the first are optional. */
Server.prototype.listen = function (...args) {
  const [first, host, ...rest] = args;
  if (typeof first === 'object' && first !== null && isReplaced(first.port, first.host)) args[0] = { ...first, host: undefined };
  else if (isReplaced(first, host)) return listen.call(this, first, ...rest);
  return listen.apply(this, args);
};
