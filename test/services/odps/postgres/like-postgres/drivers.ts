import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { pythonPackages } from '../python-packages.ts';

/** A value that the driver gets as an object of its language. Bytes are written in hexadecimal digits. */
export interface Scalar {
  kind: 'integer' | 'float' | 'decimal' | 'text' | 'boolean' | 'bytes' | 'date' | 'time' | 'timestamp' | 'seconds' | 'uuid';
  text: string;
}
export type Native = Scalar | null | Native[];

export interface Step {
  /** Each has a connection of its own. */
  client: number;
  sql: string;
  values: Native[];
}

export type Outcome = { tag: string; rows: unknown[] } | { sqlState: string; message: string };

export interface Driver {
  run(url: string, step: Step): Promise<Outcome>;
  close(): Promise<void>;
}

export const DRIVERS = ['psycopg2', 'psycopg', 'pg'] as const;
export type DriverName = (typeof DRIVERS)[number];

/** Rejects where Python or its packages can't be had. */
export const openDriver = async (name: DriverName): Promise<Driver> => (name === 'pg' ? nodeDriver() : pythonDriver(name));

async function pythonDriver(name: DriverName): Promise<Driver> {
  const env = { ...process.env, PYTHONPATH: await pythonPackages('psycopg[binary]', 'psycopg2-binary'), PGTZ: 'UTC' };
  const child = spawn('python3', [fileURLToPath(new URL('driver.py', import.meta.url)), name], { env, stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    async run(url, step) {
      child.stdin.write(`${JSON.stringify({ url, ...step })}\n`);
      const { done, value } = await answers.next();
      if (done) throw new Error(`${name} has crashed at: ${step.sql}`);
      return JSON.parse(value);
    },
    async close() {
      child.stdin.end();
      await exited;
    },
  };
}

const [NUMERIC, NUMERIC_ARRAY] = [1700, 1231];

/** A numeric without a precision has a fixed number of decimals here. */
const withoutZeros = (text: string): string => text.replace(/(\.\d*[1-9])0+\b|\.0+\b/g, '$1');

function nodeDriver(): Driver {
  const clients = new Map<string, pg.Client>();
  const types = new pg.TypeOverrides();
  for (const oid of [NUMERIC, NUMERIC_ARRAY]) types.setTypeParser(oid, withoutZeros);
  // A Date would hide the microseconds.
  for (const oid of [pg.types.builtins.TIMESTAMP, pg.types.builtins.TIMESTAMPTZ]) types.setTypeParser(oid, String);
  return {
    async run(url, { client: number, sql, values }) {
      const key = `${number} ${url}`;
      if (!clients.has(key)) {
        clients.set(key, new pg.Client({ connectionString: url, types, options: '-c timezone=UTC' }));
        await clients.get(key)!.connect();
      }
      try {
        const results = await clients.get(key)!.query({ text: sql, values: values.map(nodeValue), rowMode: 'array' });
        const { command, rowCount, rows } = [results].flat().at(-1)!;
        return { tag: `${command} ${rowCount}`, rows };
      } catch (error) {
        if (!(error instanceof pg.DatabaseError)) throw error;
        return { sqlState: error.code!, message: error.message };
      }
    },
    async close() {
      await Promise.all([...clients.values()].map((client) => client.end()));
    },
  };
}

function nodeValue(value: Native): unknown {
  if (value === null || Array.isArray(value)) return value?.map(nodeValue) ?? null;
  const { kind, text } = value;
  if (kind === 'bytes') return Buffer.from(text, 'hex');
  if (kind === 'float') return Number(text);
  if (kind === 'boolean') return text === 'true';
  if (kind === 'timestamp' && text.includes('+')) return new Date(text.replace(' ', 'T'));
  return kind === 'seconds' ? `${text} seconds` : text;
}
