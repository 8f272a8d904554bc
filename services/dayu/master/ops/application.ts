import type { MasterContext, Reply, Request } from '../context.ts';
import { describeApplication } from '../describe-application.ts';
import { assertApplication } from '../store.ts';

/** The Dayu master's method `application`: returns all that the master knows of one application, from Postgres and Nuwa. */
export async function application(context: MasterContext, request: Request<'application'>): Promise<Reply<'application'>> {
  await assertApplication(context.db, request.application);
  return await describeApplication(context, request.application);
}
