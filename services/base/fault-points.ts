/**
 * Named points in the code at which a test can stop a process, to check how the cluster reacts to a crash exactly there. Only tests enable them
 * (test/helpers/run-role.ts). Otherwise a fault point costs only a comparison.
 */

let armed: { name: string; reached: () => void } | undefined;

/** Calls `reached` once, the next time that the point is reached. */
export function armFaultPoint(name: string, reached: () => void): void {
  armed = { name, reached };
}

export function faultPoint(name: string): void {
  if (armed?.name !== name) return;
  const { reached } = armed;
  armed = undefined;
  reached();
}
