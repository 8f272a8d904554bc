import { execFile } from 'node:child_process';
import { messageOf } from '../../services/base/errors.ts';
import type { Logger } from '../../services/base/log.ts';

/** Sends keep-alives to systemd's watchdog, if the unit has `WatchdogSec`. Uses `systemd-notify`, because Node can't write to a unix datagram socket. */
export function feedWatchdog(log: Logger): void {
  const { NOTIFY_SOCKET, WATCHDOG_USEC, PATH } = process.env;
  if (!NOTIFY_SOCKET || !(Number(WATCHDOG_USEC) > 0)) return;
  const feed = (): void => {
    execFile('systemd-notify', ['WATCHDOG=1'], { env: { NOTIFY_SOCKET, PATH: `${PATH}:/usr/bin:/bin` } }, (error) => {
      if (error) log.warn({ error: messageOf(error) }, 'watchdog.not_fed');
    });
  };
  feed();
  setInterval(feed, Number(WATCHDOG_USEC) / 1_000 / 6).unref();
}
