/** An IPv4 or IPv6 address or CIDR range, such as `10.0.0.0/8` or `fd00::1`. */
export interface IpRange {
  readonly first: bigint;
  readonly bits: 32 | 128;
  readonly prefixBits: number;
}

export function parseIpRange(text: string): IpRange | undefined {
  const [address, prefix, ...rest] = text.split('/');
  const range = parseVersion4(address!) ?? parseVersion6(address!);
  if (!range || rest.length > 0) return undefined;
  if (prefix === undefined) return range;
  const prefixBits = Number(prefix);
  return /^\d{1,3}$/.test(prefix) && prefixBits <= range.bits ? { ...range, prefixBits } : undefined;
}

export function isInRange(range: IpRange, address: IpRange): boolean {
  const shift = BigInt(range.bits - range.prefixBits);
  return range.bits === address.bits && range.first >> shift === address.first >> shift;
}

function parseVersion4(text: string): IpRange | undefined {
  const parts = text.split('.');
  if (parts.length !== 4 || !parts.every((part) => /^\d{1,3}$/.test(part) && Number(part) < 256)) return undefined;
  return { first: parts.reduce((sum, part) => sum * 256n + BigInt(part), 0n), bits: 32, prefixBits: 32 };
}

function parseVersion6(text: string): IpRange | undefined {
  const halves = text.split('::').map((half) => (half === '' ? [] : half.split(':')));
  const given = halves.flat();
  const missing = 8 - given.length;
  if (halves.length > 2 || (halves.length === 2 ? missing < 1 : missing !== 0)) return undefined;
  if (!given.every((part) => /^[0-9a-f]{1,4}$/i.test(part))) return undefined;
  const parts = [...halves[0]!, ...Array<string>(missing).fill('0'), ...(halves[1] ?? [])];
  return { first: parts.reduce((sum, part) => sum * 65536n + BigInt(`0x${part}`), 0n), bits: 128, prefixBits: 128 };
}

/** Converts an IPv4-mapped IPv6 address, as a dual-stack server sees it, to plain IPv4. */
export const withoutMapping = (address: string): string => (/^::ffff:[\d.]+$/i.test(address) ? address.slice(7) : address);
