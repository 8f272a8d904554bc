/** A team's webhook addresses and mail password are in the secret store. Shennong's own tables have only references to them. */
import { and, eq, notInArray, sql } from 'drizzle-orm';
import { type Database, inTransaction, type Queryable, rows } from '../base/database.ts';
import { newId } from '../base/ids.ts';
import type { SecretStore } from '../secrets/client.ts';
import { isPlainWebhook, parseStoredTarget, storedTarget } from './core/job-message.ts';
import type { Team } from './jobs-contract.ts';
import { messages, type StoredTeam, teams } from './tables.ts';

const PASSWORD_NAME = 'smtp-password';
const WRITER = 'shennong';
const ownerOf = (group: string): string => `team:${group}`;

/** Stores a team, or removes one without recipients. Pending messages stay if their recipient does. */
export async function storeTeam(tx: Queryable, store: SecretStore, group: string, team: StoredTeam): Promise<void> {
  const owner = ownerOf(group);
  await store.lock(tx, owner);
  const oldNames = (await store.list(tx, [owner])).map(({ name }) => name);
  const nameOf = new Map([...(await store.read(tx, owner, oldNames))].map(([name, value]) => [value, name]));
  const to: string[] = [];
  for (const target of team.to) {
    if (isPlainWebhook(target) && !nameOf.has(target)) {
      nameOf.set(target, newId('webhook'));
      await store.write(tx, { owner, name: nameOf.get(target)! }, target, WRITER);
    }
    to.push(isPlainWebhook(target) ? storedTarget(nameOf.get(target)!, target) : target);
  }
  const stored: StoredTeam = { ...team, to };
  if (team.smtp?.password !== undefined) {
    const { password, ...smtp } = team.smtp;
    await store.write(tx, { owner, name: PASSWORD_NAME }, password, WRITER);
    stored.smtp = { ...smtp, passwordSecret: PASSWORD_NAME };
  }

  const used = to.length === 0 ? [] : [stored.smtp?.passwordSecret, ...to.map((target) => parseStoredTarget(target)?.name)];
  for (const name of new Set([...oldNames, PASSWORD_NAME])) if (!used.includes(name)) await store.remove(tx, { owner, name });
  if (to.length === 0) await tx.delete(teams).where(eq(teams.quotaGroup, group));
  else
    await tx
      .insert(teams)
      .values({ quotaGroup: group, team: stored })
      .onConflictDoUpdate({ target: teams.quotaGroup, set: { team: stored } });

  // The addresses are compared here, because the error of a failed statement would show its parameters.
  const ofGroup = eq(messages.quotaGroup, group);
  for (const { id, target } of await tx.select({ id: messages.id, target: messages.target }).from(messages).where(ofGroup))
    if (isPlainWebhook(target) && nameOf.has(target))
      await tx
        .update(messages)
        .set({ target: storedTarget(nameOf.get(target)!, target) })
        .where(eq(messages.id, id));
  await tx.delete(messages).where(and(ofGroup, notInArray(messages.target, to)));
}

/** The address and the mail server for one message, with their secrets. Throws if one of these cannot be read. */
export async function revealRecipient(
  tx: Queryable,
  store: SecretStore,
  { group, target, team: { smtp } }: { group: string; target: string; team: StoredTeam },
): Promise<{ target: string; smtp: Team['smtp'] }> {
  const read = async (name: string): Promise<string> => {
    const value = (await store.read(tx, ownerOf(group), [name])).get(name);
    if (value === undefined) throw new Error('its address or password cannot be decrypted; run "feitian job notify" again');
    return value;
  };
  const webhook = parseStoredTarget(target);
  if (webhook) return { target: await read(webhook.name), smtp: undefined };
  return { target, smtp: smtp?.passwordSecret === undefined ? smtp : { ...smtp, password: await read(smtp.passwordSecret) } };
}

/** Moves what older versions have stored in plain text. Idempotent. */
export async function migrateTeams(db: Database, store: SecretStore): Promise<void> {
  const all = await rows<{ group: string; team: StoredTeam; targets: string[] }>(
    db,
    sql`select quota_group as "group", team,
      to_jsonb(array(select distinct target from shennong.messages m where m.quota_group = t.quota_group)) as targets from shennong.teams t`,
  );
  for (const { group, team, targets } of all) {
    if (team.smtp?.password === undefined && ![...team.to, ...targets].some(isPlainWebhook)) continue;
    await inTransaction(db, async (tx) => {
      await store.lock(tx, ownerOf(group));
      const [current] = await tx.select().from(teams).where(eq(teams.quotaGroup, group)).for('update');
      if (current) await storeTeam(tx, store, group, current.team);
    });
  }
}
