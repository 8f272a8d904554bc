/** OTS numbers are decimal strings with up to 38 digits, anywhere between 1e-130 and 1e126. No DuckDB type holds all of them. */
const DECIMAL_DIGITS_MAX = 38;
/** A double represents every number of this many digits exactly. */
const DOUBLE_DIGITS_MAX = 15;

const isBigint = (whole: string): boolean => whole.length < 19 || BigInt.asIntN(64, BigInt(whole)) === BigInt(whole);

/** Finds a type that exactly holds all numbers added so far. */
export class NumberRange {
  #areBigints = true;
  #digitsBefore = 0;
  #digitsAfter = 0;

  add(number: string): void {
    const [whole = '', fraction = ''] = number.split('.');
    this.#areBigints &&= fraction === '' && isBigint(whole);
    this.#digitsBefore = Math.max(this.#digitsBefore, whole.replace(/^-?0?/, '').length);
    this.#digitsAfter = Math.max(this.#digitsAfter, fraction.length);
  }

  /** Undefined if no type is exact. */
  get type(): string | undefined {
    if (this.#areBigints) return 'BIGINT';
    return this.#digitsBefore + this.#digitsAfter <= DECIMAL_DIGITS_MAX ? `DECIMAL(${DECIMAL_DIGITS_MAX},${this.#digitsAfter})` : undefined;
  }
}

/** Whether DuckDB's JSON functions preserve the number. They parse it as a 64-bit integer or a double. */
export function isExactInJson(number: string): boolean {
  if (!number.includes('.')) return isBigint(number);
  return number.replace(/^[-0.]*|\./g, '').length <= DOUBLE_DIGITS_MAX || String(Number(number)) === number;
}
