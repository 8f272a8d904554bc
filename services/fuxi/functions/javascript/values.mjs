/** Gives the values of `forEach` to a function, and to the constructor of a class. */

import { isDeepStrictEqual } from 'node:util';
import { decoderOf } from './decode.mjs';

const INTEGER = /^(0x[\da-fA-F]+|0o[0-7]+|[-+]?\d+)$/;

/** Values from a task's row have columns. Those from the document may have literals (see number-literals.ts). */
export const decodeValues = ({ values, valueColumns }) =>
  valueColumns ? Object.fromEntries(valueColumns.map(({ name, type }) => [name, decoderOf(type)(values[name])])) : decodeLiterals(values);

function decodeLiterals(value) {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(decodeLiterals);
  const [entries, text] = [Object.entries(value), value.$number];
  if (entries.length > 1 || typeof text !== 'string' || Number.isNaN(Number(text)))
    return Object.fromEntries(entries.map(([name, field]) => [name, decodeLiterals(field)]));
  return INTEGER.test(text) && !Number.isSafeInteger(Number(text)) ? BigInt(text) : Number(text);
}

/**
 * The argument of a constructor. JavaScript can't tell which fields a function takes, so getters record which values are read, also after the
 * construction. The instance serves later attempts for as long as those stay the same.
 */
export class ConstructorArgument {
  #request;
  #read = new Map();

  constructor(request, inputs) {
    this.#request = request;
    this.fields = { ...inputs };
    for (const name of Object.keys(request.values))
      Object.defineProperty(this.fields, name, {
        enumerable: true,
        configurable: true,
        get: () => {
          if (!this.#read.has(name)) this.#read.set(name, decodeValues(this.#request)[name]);
          return this.#read.get(name);
        },
        set: (value) => this.#read.set(name, value),
      });
  }

  /** Takes the values of the next attempt. @returns false if the class must be constructed again */
  update(request) {
    const relevant = ({ values }) => [Object.keys(values).sort(), [...this.#read.keys()].map((name) => values[name])];
    const isSame = isDeepStrictEqual(relevant(request), relevant(this.#request));
    if (isSame) this.#request = request;
    return isSame;
  }
}

/** A parameter with a default, as in `constructor(size = 8)`, keeps it if `run` takes the values. */
export const takesValues = (Class, { values, input }) =>
  Object.keys(values).length > 0 && (Class.length > 0 || Class.prototype.run?.length < (input ? 2 : 1));
