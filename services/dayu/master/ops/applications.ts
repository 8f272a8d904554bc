import { applications as table } from '../../tables.ts';
import type { MasterContext, Reply } from '../context.ts';
import { describeApplication } from '../describe-application.ts';

/** The method `applications` of Dayu's master: describes every application, sorted by name. */
export async function applications(context: MasterContext): Promise<Reply<'applications'>> {
  const names = await context.db.select({ name: table.name }).from(table).orderBy(table.name);
  return { applications: await Promise.all(names.map(({ name }) => describeApplication(context, name))) };
}
