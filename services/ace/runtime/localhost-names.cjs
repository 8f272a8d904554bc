/**
 * Preloaded by Node.js before the app. Resolves service names such as shop.localhost to loopback, as RFC 6761 asks but the resolvers of many systems
 * don't do.
 */
const dns = require('node:dns');

const localName = /(^|\.)localhost\.?$/i;
const nameOf = (hostname) => (localName.test(hostname) ? 'localhost' : hostname);

/** Keeps the properties of the function, such as what `util.promisify` needs. */
const withLocalNames = (lookup) =>
  Object.defineProperties((hostname, ...rest) => lookup(nameOf(hostname), ...rest), Object.getOwnPropertyDescriptors(lookup));

dns.lookup = withLocalNames(dns.lookup);
dns.promises.lookup = withLocalNames(dns.promises.lookup);
