/** The recipients of `feitian events --notify` in a cluster of hosts. They are kept in Nuwa, and each control host gives them to its Alertmanager. */
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { systemClock } from '../../services/base/clock.ts';
import { ignoreCodes } from '../../services/base/errors.ts';
import { startLoop } from '../../services/base/loop.ts';
import { seal, unseal } from '../../services/base/seal.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import { ensureSecretKey } from '../../services/secrets/client.ts';
import type { Host } from '../directory/host-file.ts';
import { writePrivateFile } from '../directory/private-file.ts';
import { type AlertRecipients, NOTIFY_FILE, notifySchema } from '../prometheus/notify.ts';
import { passwordCopyPath } from '../prometheus/smtp-password.ts';
import type { AgentModule } from './agent-context.ts';
import { monitoringUrl, writeAlertmanagerConfig } from './monitoring.ts';

/** Encrypted like secrets, because the address of a webhook is one. */
const RECIPIENTS_PATH = '/dayu/hosts/alert-recipients';
const POLL_MS = 5_000;

const storedSchema = z.object({ notify: notifySchema, password: z.string().optional() });

export async function storeAlertRecipients(nuwa: NuwaClient, notify: AlertRecipients): Promise<void> {
  const password = notify.smtp?.passwordFile && (await readFile(notify.smtp.passwordFile, 'utf8')).trim();
  const value = Buffer.from(seal(await ensureSecretKey(nuwa), RECIPIENTS_PATH, JSON.stringify({ notify, password })));
  if (!(await nuwa.create(RECIPIENTS_PATH, value).catch(ignoreCodes('NodeExists')))) await nuwa.set(RECIPIENTS_PATH, value);
}

export const alertRecipientsModule: AgentModule = (agent) => {
  let applied: string | undefined;
  const round = async (): Promise<void> => {
    if (agent.supervisor.named('alertmanager')?.state !== 'ready') return void (applied = undefined);
    const { nuwa } = await agent.connected;
    const node = await nuwa.get(RECIPIENTS_PATH).catch(ignoreCodes('NoNode'));
    const sealed = node && Buffer.from(node.value).toString();
    if (sealed === undefined || sealed === applied) return;
    const text = unseal(await ensureSecretKey(nuwa), RECIPIENTS_PATH, sealed);
    if (text === undefined) throw new Error("the recipients of alerts can't be decrypted; set them again: feitian events --notify");
    await apply(agent.host, storedSchema.parse(JSON.parse(text)));
    applied = sealed;
  };
  startLoop({ name: 'recipients.apply', intervalMs: POLL_MS, clock: systemClock, log: agent.log, signal: agent.signal, round });
  return [];
};

async function apply(host: Host, { notify, password }: z.infer<typeof storedSchema>): Promise<void> {
  const directory = host.layout.dataOf('alertmanager');
  if (password === undefined) await rm(passwordCopyPath(directory), { force: true });
  else writePrivateFile(passwordCopyPath(directory), password);
  await writeAlertmanagerConfig(host, notify);
  const reply = await fetch(`${monitoringUrl(host.member, 'alertmanager')}/-/reload`, {
    method: 'POST',
    signal: AbortSignal.timeout(POLL_MS),
  });
  if (!reply.ok) {
    await writeAlertmanagerConfig(host);
    throw new Error(`Alertmanager does not take the recipients: ${(await reply.text()).trim()}`);
  }
  writePrivateFile(join(directory, NOTIFY_FILE), JSON.stringify(notify));
}
