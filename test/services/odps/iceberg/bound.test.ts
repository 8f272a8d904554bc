import { expect, test } from 'vitest';
import { boundOf } from '../../../../services/odps/iceberg/bound.ts';

test.each([
  ['boolean', '1', '01'],
  ['int', '-2', 'feffffff'],
  ['long', '9007199254740993', '0100000000002000'],
  ['float', '0.1', 'cdcccc3d'],
  ['double', '-0.5', '000000000000e0bf'],
  ['decimal(5, 2)', '1.27', '7f'],
  ['decimal(5, 2)', '1.28', '0080'],
  ['decimal(5, 2)', '-1.28', '80'],
  ['decimal(5, 2)', '-1.29', 'ff7f'],
  ['decimal(38, 0)', '0', '00'],
  ['string', 'ä', 'c3a4'],
  ['date', '1969-12-31', 'ffffffff'],
  ['date', '0999-03-04', 'e496faff'],
  ['time', '00:00:01.5', '60e3160000000000'],
  ['timestamp', '1970-01-01 00:00:00.000001', '0100000000000000'],
  ['timestamptz', '1969-12-31 23:59:59.999999+00', 'ffffffffffffffff'],
])('of type %s, %s is %s', (type, value, expected) => {
  expect(boundOf(type, value, 'lower')?.toString('hex')).toBe(expected);
});

test.each([
  ['date', '12024-01-01'],
  ['date', '0044-03-15 (BC)'],
  ['timestamp', 'infinity'],
  ['double', '-inf'],
  ['double', 'nan'],
  ['float', 'inf'],
  ['timestamptz', '2024-01-01 00:00:00+05:30'],
  ['uuid', '00000000-0000-0000-0000-000000000001'],
])('of type %s, %s is left out', (type, value) => {
  expect(boundOf(type, value, 'upper')).toBeUndefined();
});

test('both zeros lie between the bounds of a zero', () => {
  for (const zero of ['0.0', '-0.0'])
    expect([boundOf('double', zero, 'lower')!.readDoubleLE(), boundOf('double', zero, 'upper')!.readDoubleLE()]).toEqual([-0, 0]);
});
