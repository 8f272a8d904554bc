import type { ClusterInfo } from '../../../infra/cluster/launch.ts';
import type { Row } from '../main.ts';
import { connectSql } from './systems.ts';

const TIMES = 20;
const CLIENTS = 50;

/** How long people wait for a small question: one person alone, and the slowest answer when many ask at once. */
export async function smallQuestions(info: ClusterInfo): Promise<Row[]> {
  const sql = await connectSql(info, CLIENTS);
  const ask = async (text: string): Promise<number> => {
    const startedMs = performance.now();
    await sql.unsafe(text);
    return performance.now() - startedMs;
  };
  const inTurn: number[] = [];
  for (let i = 0; i < TIMES; i++) inTurn.push(await ask(`select * from lineitem limit ${10 + i}`));
  const atOnce = (round: number) =>
    Promise.all(Array.from({ length: CLIENTS }, (_, i) => ask(`select * from customer where c_custkey = ${round * CLIENTS + i}`)));
  await atOnce(0); // opens the connections
  const slowest = Math.max(...(await atOnce(1)));
  await sql.end();
  return [
    { what: 'select … limit 10', figures: { Feitian: inTurn.sort((a, b) => a - b)[TIMES / 2]! } },
    { what: `slowest of ${CLIENTS} at once`, figures: { Feitian: slowest } },
  ];
}
