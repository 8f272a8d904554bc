/** Gives Alertmanager a trimmed copy of the SMTP password file. Before 0.27 it sends the trailing newline too, which mail servers refuse. */
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writePrivateFile } from '../directory/private-file.ts';
import { type AlertRecipients, NOTIFY_FILE, readAlertRecipients } from './notify.ts';

/** How often the password file is checked for changes. */
const POLL_MS = 10_000;

/** Path of the copy in Alertmanager's directory. */
export const passwordCopyPath = (directory: string): string => join(directory, 'smtp-password');

export function withPasswordCopy(directory: string, notify: AlertRecipients): AlertRecipients {
  return notify.smtp?.passwordFile ? { ...notify, smtp: { ...notify.smtp, passwordFile: passwordCopyPath(directory) } } : notify;
}

export async function copySmtpPassword(directory: string, { smtp }: AlertRecipients): Promise<void> {
  if (!smtp?.passwordFile) return await rm(passwordCopyPath(directory), { force: true });
  const password = (await readFile(smtp.passwordFile, 'utf8')).trim();
  const copied = await readFile(passwordCopyPath(directory), 'utf8').catch(() => undefined);
  if (password !== copied) writePrivateFile(passwordCopyPath(directory), password);
}

/** Keeps the copy up to date for as long as this process runs. While the password file is unreadable, the last copy stays in use. */
export function keepSmtpPasswordCopied(directory: string): void {
  const refresh = async (): Promise<void> => {
    const notify = await readAlertRecipients(join(directory, NOTIFY_FILE));
    if (notify) await copySmtpPassword(directory, notify);
  };
  setInterval(() => void refresh().catch(() => {}), POLL_MS).unref();
}
