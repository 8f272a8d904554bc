import { describe, expect, test } from 'vitest';
import { TICK_MS, Watchdog, type WatchdogOptions } from '../../../../services/rds/keeper/watchdog.ts';

/** A watchdog whose Postgres has answered once. */
async function watchdogOf(options: Partial<WatchdogOptions> = {}): Promise<Watchdog> {
  const watchdog = new Watchdog({ isAlone: () => true, isBusy: () => false, claimsReady: async () => false, ...options });
  await watchdog.watch(Promise.resolve());
  return watchdog;
}

/** Lets an hour pass, in which each query fails with `code`, or hangs. @returns the second at which the instance is killed */
async function killedAt(watchdog: Watchdog, code?: string): Promise<number | undefined> {
  for (let ms = TICK_MS; ms <= 3_600_000; ms += TICK_MS) {
    if (code) await watchdog.watch(Promise.reject(Object.assign(new Error(`error ${code}`), { code })));
    if (watchdog.tick()) return Math.ceil(ms / 1_000);
  }
  return undefined;
}

describe('a Postgres that does not answer', () => {
  test('is killed before its lock expires if a standby can take over, however busy it is', async () => {
    expect(await killedAt(await watchdogOf({ isAlone: () => false, isBusy: () => true }))).toBe(15);
  });

  test.each([undefined, 'CONNECT_TIMEOUT', 'EAGAIN'])('is reported and left running if it is alone and busy (%s)', async (code) => {
    const watchdog = await watchdogOf({ isBusy: () => true });
    expect(await killedAt(watchdog, code)).toBeUndefined();
    expect(watchdog.problem).toBe('Postgres has not answered for 3600 s');
    await watchdog.watch(Promise.resolve());
    expect(watchdog.problem).toBeUndefined();
  });

  test('is left running if it is alone and busy now and then', async () => {
    let samples = 0;
    expect(await killedAt(await watchdogOf({ isBusy: () => ++samples % 50 === 0 }))).toBeUndefined();
  });

  test.each([undefined, 'CONNECT_TIMEOUT'])('is killed after a minute if it is alone and does nothing (%s)', async (code) => {
    expect(await killedAt(await watchdogOf(), code)).toBe(60);
  });
});

test('a disk that hangs does not end the only instance', async () => {
  const watchdog = await watchdogOf();
  watchdog.heartbeat('the disk');
  expect(await killedAt(watchdog, '57P03')).toBeUndefined();
  expect(watchdog.problem).toContain('the disk has not answered');
});

describe('a Postgres that refuses connections', () => {
  test.each(['58P01', 'XX000', '55000'])('is restarted for the error %s, unless it has had that from its start', async (code) => {
    expect(await killedAt(await watchdogOf(), code)).toBe(15);
    const restarted = new Watchdog({ isAlone: () => true, isBusy: () => false, claimsReady: async () => true });
    expect(await killedAt(restarted, code)).toBeUndefined();
    expect(restarted.problem).toBe(`Postgres refuses connections: error ${code}`);
  });

  test.each(['53300', '53200', '53100'])('is reported and left running when it lacks resources (%s)', async (code) => {
    const watchdog = await watchdogOf();
    expect(await killedAt(watchdog, code)).toBeUndefined();
    expect(watchdog.problem).toContain(code);
  });

  test.each(['57P03', 'ENOENT', 'ECONNREFUSED'])('has as long as it needs to recover (%s)', async (code) => {
    const watchdog = await watchdogOf({ isAlone: () => false });
    expect([await killedAt(watchdog, code), watchdog.problem]).toEqual([undefined, undefined]);
  });

  test('is restarted if its socket was deleted', async () => {
    expect(await killedAt(await watchdogOf({ claimsReady: async () => true }), 'ENOENT')).toBe(15);
  });
});
