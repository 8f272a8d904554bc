import { describe, expect, it } from 'vitest';
import { nextReservedSize } from '../../../../services/pangu/core/reserve.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

describe('growTo', () => {
  it('gives as much again as the file has, up to the end of its chunk', () => {
    const growth = { leftBytes: 1024 * MIB, lengthMax: 64 * MIB };
    expect(nextReservedSize({ ...growth, counted: 0, wanted: 1 })).toBe(64 * KIB);
    expect(nextReservedSize({ ...growth, counted: MIB, wanted: MIB + 1 })).toBe(2 * MIB);
    expect(nextReservedSize({ ...growth, counted: 40 * MIB, wanted: 41 * MIB })).toBe(64 * MIB);
    expect(nextReservedSize({ ...growth, counted: 0, wanted: 70 * MIB })).toBe(70 * MIB);
  });

  it('leaves most of what is left to others, and what is wanted is all there is to ask', () => {
    expect(nextReservedSize({ counted: 0, wanted: 1, leftBytes: 100 * KIB, lengthMax: MIB })).toBe(25 * KIB);
    expect(nextReservedSize({ counted: 0, wanted: 100 * KIB, leftBytes: 100 * KIB, lengthMax: MIB })).toBe(100 * KIB);
    expect(nextReservedSize({ counted: 0, wanted: 100 * KIB + 1, leftBytes: 100 * KIB, lengthMax: MIB })).toBeUndefined();
  });

  it('comes to the last byte in few steps', () => {
    let [counted, steps] = [0, 0];
    for (; counted < 100 * MIB; steps++)
      counted = nextReservedSize({ counted, wanted: counted + 1, leftBytes: 100 * MIB - counted, lengthMax: 1024 * MIB })!;
    expect(counted).toBe(100 * MIB);
    expect(steps).toBeLessThan(50);
  });

  it('refuses growth alone where a quota was set below what is there', () => {
    const growth = { counted: 10, leftBytes: -5, lengthMax: MIB };
    expect(nextReservedSize({ ...growth, wanted: 10 })).toBe(10);
    expect(nextReservedSize({ ...growth, wanted: 11 })).toBeUndefined();
  });
});
