import { dirname } from 'node:path';
import { migrateDatabase } from '../../../../infra/database.ts';
import { openDatabase } from '../../../../services/base/database.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import { packagePath, type Rollout, type RolloutDocument } from '../../../../services/dayu/contract.ts';
import { parseRollout } from '../../../../services/dayu/core/rollout.ts';
import type { MasterContext } from '../../../../services/dayu/master/context.ts';
import { registerRelease } from '../../../../services/dayu/master/ops/register-release.ts';
import { Routes } from '../../../../services/dayu/master/routes.ts';
import { NuwaError } from '../../../../services/nuwa/contract.ts';
import { PanguError } from '../../../../services/pangu/contract.ts';
import { type TestPostgres, withPostgres } from '../../../helpers/postgres.ts';

export interface TestMaster {
  readonly context: MasterContext;
  readonly postgres: TestPostgres;
  nodes: { id: string; rack: string }[];
  /** Nodes that have lost their disk. */
  readonly wiped: Set<string>;
  isUpgrading: boolean;
  /** Run ids that Temporal knows as running. */
  readonly running: Set<string>;
  /** Sizes of packages in Pangu, by digest. */
  readonly packages: Map<string, number>;
  /** How many files match a pattern. */
  readonly files: Map<string, number>;
  /** What the routers were told, by path in Nuwa. */
  routes(): Map<string, unknown>;
  /** Rollouts that were started. */
  readonly started: RolloutDocument[];
  /** Registers a version of an application. */
  release(application: string, version: string, role?: object): Promise<void>;
  stop(): Promise<void>;
}

/** The master's operations over a real Postgres. Nodes, Temporal's runs and Pangu's packages are lists to be changed at will. */
export async function withMaster(): Promise<TestMaster> {
  const postgres = await withPostgres();
  await migrateDatabase(postgres.url);
  const { db, close } = openDatabase(postgres.url, { connectionsMax: 8 });
  const told = new Map<string, Uint8Array>();
  const master: TestMaster = {
    routes: () => new Map([...told].map(([path, value]) => [path, JSON.parse(Buffer.from(value).toString())])),
    postgres,
    nodes: ['node-1', 'node-2', 'node-3'].map((id, i) => ({ id, rack: i < 2 ? 'rack-a' : 'rack-b' })),
    wiped: new Set(),
    isUpgrading: false,
    running: new Set(),
    packages: new Map(),
    files: new Map(),
    started: [],
    context: {
      db,
      workflows: {
        isRunning: async (_workflowId, runId) => master.running.has(runId),
        startRollout: async (_workflowId, document) => void master.started.push(document),
      },
      pangu: {
        glob: async (pattern) => Array.from({ length: master.files.get(pattern) ?? 0 }) as never,
        stat: async (path) => {
          for (const [digest, size] of master.packages)
            if (packagePath(digest) === path)
              return { path, type: 'file', size, state: 'closed', chunkBytes: 1, replicas: 1, createdAtMs: 0, modifiedAtMs: 0 } as never;
          throw new PanguError('ENOENT', `${path} is not there`);
        },
      },
      nodes: async () => master.nodes,
      instancesOn: async () => [],
      hasLogs: async (node) => !master.wiped.has(node),
      isUpgrading: async () => master.isUpgrading,
      secretKey: async () => Buffer.alloc(32),
      routes: new Routes(memoryNuwa(told)),
      log: silentLogger,
    },
    release: async (application, version, role = {}) => {
      const digest = digestOf(application, version);
      master.packages.set(digest, 100);
      await registerRelease(master.context, { descriptor: descriptorOf(application, version, role), digest, bytes: 100 });
    },
    stop: async () => {
      await close();
      await postgres.stop();
    },
  };
  return master;
}

/** The values of nodes by their path. */
function memoryNuwa(values: Map<string, Uint8Array>): ConstructorParameters<typeof Routes>[0] {
  const assertThere = (path: string): void => {
    if (!values.has(path)) throw new NuwaError('NoNode', `${path} is not there`);
  };
  return {
    get: async (path) => {
      assertThere(path);
      return { path, value: values.get(path)! } as never;
    },
    list: async (path) => ({
      children: [...values].filter(([each]) => dirname(each) === path).map(([each, value]) => ({ path: each, value }) as never),
      revision: 1,
    }),
    create: async (path, value) => {
      values.set(path, value);
      return { path, revision: 1 };
    },
    set: async (path, value) => {
      assertThere(path);
      values.set(path, value);
      return { version: 1, revision: 1 };
    },
    delete: async (path) => {
      assertThere(path);
      values.delete(path);
      return { revision: 1 };
    },
  };
}

export const descriptorOf = (name: string, version: string, role: object = {}) => ({
  ...{ name, version },
  roles: { web: { command: ['node', 'server.mjs'], ...role } },
});

export function digestOf(...parts: string[]): string {
  return Buffer.from(parts.join(' ')).toString('hex').padEnd(64, '0').slice(0, 64);
}

export function rolloutOf(application: string, version: string, more: object = {}): Rollout {
  const parsed = parseRollout({ application, version, ...more });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return parsed.rollout;
}
