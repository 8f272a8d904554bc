import { describe, expect, test } from 'vitest';
import { NodeHealth } from '../../../../../services/fuxi/core/node/node-health.ts';

describe('a node gets no new work', () => {
  test('for a minute after the attempts of several jobs failed, without any success', () => {
    const health = new NodeHealth();
    for (let i = 0; i < 9; i++) health.recordOutcome(`job-${i % 3}`, false, 1_000);
    expect(health.problem(1_000)).toBeUndefined();
    health.recordOutcome('job-0', false, 1_000);
    expect(health.problem(1_000)).toContain('attempts on it failed');
    expect(health.problem(61_000)).toBeUndefined();
  });

  test('but not because of one job, or if some attempts succeed', () => {
    const health = new NodeHealth();
    for (let i = 0; i < 50; i++) health.recordOutcome('job', false, 0);
    expect(health.problem(0)).toBeUndefined();
    for (let i = 0; i < 50; i++) health.recordOutcome(`job-${i}`, i % 5 === 0, 0);
    expect(health.problem(0)).toBeUndefined();
  });

  test('while its disk is slow, broken or full', () => {
    const health = new NodeHealth();
    for (const ms of [6_000, 7_000]) health.wrote(ms, 1e12);
    expect(health.problem(0)).toBeUndefined();
    health.wrote(8_000, 1e12);
    expect(health.problem(0)).toBe('its disk takes 6.0 s for a small write');
    health.wrote(3, 1e12);
    expect(health.problem(0)).toBeUndefined();
    for (let i = 0; i < 3; i++) health.wrote(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
    expect(health.problem(0)).toBe('its disk fails');
    health.wrote(3, 5 << 20);
    expect(health.problem(0)).toBe('its disk has only 5 MiB free');
    // Files stop at 2 GiB, and jobs must still start then.
    health.wrote(3, 2_000 << 20, 1e12);
    expect(health.problem(0)).toBeUndefined();
    health.wrote(3, 1_500 << 20, 1e12);
    expect(health.problem(0)).toBe('its disk has only 1500 MiB free');
  });
});
