import { python, type Run } from 'feitian/pipeline';

export const config = { parameters: { steps: '4' } };

/** Each step is awaited, and so is a job of its own. */
export async function chain({ parameters }: Run): Promise<number> {
  let table = await python('steps.py#first');
  for (let step = 1; step < Number(parameters.steps); step++) table = await python('steps.py#increment', { input: table });
  return table.value<number>();
}

export async function parallel({ parameters }: Run): Promise<number> {
  const steps = Array.from({ length: Number(parameters.steps) }, (_, n) => python('steps.py#first', { forEach: [n] }).value<number>());
  return (await Promise.all(steps)).reduce((sum, n) => sum + n);
}
