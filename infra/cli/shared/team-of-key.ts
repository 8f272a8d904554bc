/** The team of the key in FEITIAN_IDENTITY, for the defaults of commands. */
export async function teamOfKey(): Promise<string | undefined> {
  const file = process.env.FEITIAN_IDENTITY;
  if (!file) return undefined;
  const { openIdentity, teamOf } = await import('../../../services/zhongkui/client.ts');
  // A command that needs the key reports its problems itself.
  const identity = await openIdentity(file, { watch: false }).catch(() => undefined);
  return identity && teamOf(identity.grant.capabilities);
}
