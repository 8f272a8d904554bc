/** A page must not show an output as fresh if only its data was checked. */
export function assertComplete<Reply extends { scheduleProblem?: string | undefined }>(reply: Reply): Reply {
  if (reply.scheduleProblem) throw new Error(`the schedules can't be read: ${reply.scheduleProblem}`);
  return reply;
}
