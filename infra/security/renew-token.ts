/** Keeps the token in a process's key file fresh: past half its lifetime, fetches a new one from `zhongkui`. The process then reloads the file. */
import { systemClock } from '../../services/base/clock.ts';
import { messageOf } from '../../services/base/errors.ts';
import type { Logger } from '../../services/base/log.ts';
import { startLoop } from '../../services/base/loop.ts';
import type { Identity } from '../../services/kuafu/guard-contract.ts';
import { joinCluster } from '../../services/nuwa/client.ts';
import { formatPublicKey, identityOf, readKeyFile, writeKeyFile } from '../../services/zhongkui/client.ts';
import { tokensService, ZHONGKUI_TOKENS_SERVICE } from '../../services/zhongkui/tokens-contract.ts';

const CHECK_INTERVAL_MS = { min: 1_000, max: 3_600_000 };

interface Renewal {
  file: string;
  cluster: string;
  nuwa: readonly string[];
  creator: string;
  identity: Identity;
  log: Logger;
}

export function keepTokenFresh(options: Renewal): void {
  const { file, log } = options;
  const round = async (): Promise<number> => {
    const { keyPair, token } = await readKeyFile(file);
    const { id, notBeforeMs, expiresAtMs } = identityOf({ keyPair, token: token! }).grant;
    const leftMs = expiresAtMs - Date.now();
    if (leftMs < (expiresAtMs - notBeforeMs) / 2)
      try {
        const next = await requestToken(options, { id, publicKey: formatPublicKey(keyPair) });
        // An operator may have replaced the key file meanwhile.
        if ((await readKeyFile(file)).token === token) await writeKeyFile(file, { keyPair, token: next });
        log.info({ file }, 'token.renewed');
      } catch (error) {
        log.warn({ file, expires: new Date(expiresAtMs).toISOString(), error: messageOf(error) }, 'token.not_renewed');
      }
    return leftMs < 0 ? CHECK_INTERVAL_MS.max : Math.min(CHECK_INTERVAL_MS.max, Math.max(CHECK_INTERVAL_MS.min, leftMs / 10));
  };
  startLoop({ name: 'token.renew', intervalMs: CHECK_INTERVAL_MS.max, firstMs: 0, clock: systemClock, log, round });
}

async function requestToken(options: Renewal, request: { id: string; publicKey: string }): Promise<string> {
  const { kuafu, leave } = await joinCluster(options);
  try {
    return (await kuafu.service(tokensService, `nuwa://${options.cluster}/${ZHONGKUI_TOKENS_SERVICE}/`).renew(request)).token;
  } finally {
    await leave();
  }
}
