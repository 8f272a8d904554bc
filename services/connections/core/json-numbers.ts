const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|(-?)(\d+)(?:\.(\d+))?(?:e([-+]?\d+))?/gi;

/** The numbers of a JSON text, by a spelling that is the same for equal values. */
function numbersOf(json: string): Map<string, string> {
  const numbers = new Map<string, string>();
  for (const [text, sign, whole, fraction = '', exponent = '0'] of json.matchAll(STRING_OR_NUMBER)) {
    if (whole === undefined) continue;
    const digits = (whole + fraction).replace(/^0+/, '');
    numbers.set(digits && `${sign}.${digits.replace(/0+$/, '')}e${Number(exponent) + digits.length - fraction.length}`, text);
  }
  return numbers;
}

/** @returns a number of the JSON text `given` that `kept` lacks */
export function lostNumber(given: string, kept: string): string | undefined {
  const found = numbersOf(kept);
  return [...numbersOf(given)].find(([value]) => !found.has(value))?.[1];
}
