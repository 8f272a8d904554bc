/**
 * What a role says about itself. Each room has a `role.ts` beside the code that the role runs, and `infra/roles/all.ts` lists them. From these declarations come the
 * flags and variables of `feitian run`, the keys, ports and order of start of a local cluster, its `cluster.json`, and the tables in the manual.
 */
import type { z } from 'zod';
import type { StartRole } from './config-contract.ts';
import type { Capability } from '../zhongkui/contract.ts';

export interface Role {
  name: string;
  /** What it does, for people. */
  about: string;
  /** Which other parts of a cluster it needs. */
  needs: RoleNeeds;
  /**
   * When it stops, if a whole cluster does: `work` first, since it uses all others, then `storage`, then `coordination`. Within such a group, roles stop in
   * reverse order of their start.
   */
  stops: 'work' | 'storage' | 'coordination';
  /** A cluster runs it only on request. */
  isOptional?: true;
  /** The scheme of the resources that it guards, such as `oss` for `oss://<cluster>/…`. The administrator has all rights on them. */
  guards?: string;
  /** What it may do, besides reading revocations and being found in Nuwa, as every role may. */
  rights?: Rights;
  /** Its own settings. `start` gets their values in `RoleConfig.settings`. */
  settings?: Readonly<Record<string, Setting>>;
  /** Where clients outside of the cluster reach it. */
  endpoint?: Endpoint;
  /** Loads the code. A process only loads the roles that it runs. */
  load(): Promise<StartRole>;
}

export interface RoleNeeds {
  /** It belongs to a node. */
  node?: true;
  /** It has tables in Postgres. */
  database?: true;
  temporal?: true;
  /** It finds other services through Nuwa, or is found there. */
  nuwa?: true;
}

/** `at('pangu')` is the resource of all files of the cluster. */
export type Rights = (at: (scheme: string, path?: string) => string) => Capability[];

export interface Setting<Schema extends z.ZodType = z.ZodType> {
  /** Of `feitian run`, such as `--oss-region <name>`. */
  flag: string;
  variable: string;
  about: string;
  /** Reads the text of the flag or the variable. Its default is the setting's default. */
  schema: Schema;
  /** The flag can be given several times. In the variable, commas are between the values. */
  repeats?: true;
}

export function setting<Schema extends z.ZodType>(flag: string, variable: string, about: string, schema: Schema): Setting<Schema> {
  return { flag, variable, about, schema };
}

/** The values of settings, by the names under which they are declared. */
export type SettingsOf<Settings extends Readonly<Record<string, Setting>>> = {
  [Name in keyof Settings]: z.output<Settings[Name]['schema']>;
};

/** An address with a flag such as `--oss`, and a variable such as `FEITIAN_OSS`. `start` gets it in `RoleConfig.endpoint`. */
export interface Endpoint {
  /** The flag without its dashes. */
  flag: string;
  /** What answers there, and to whom, as in "port of object storage, for S3 clients". */
  name: string;
  clients: string;
  /** It can have a certificate and a key of its own, such as `--oss-certificate` and `--oss-key`. */
  tls?: true;
  /** The port in a container. */
  port: number;
  /** How the cluster presents the address. @default not at all */
  shown?: {
    /** In the list that `feitian up` and `feitian status` print. */
    label: string;
    /** Its name in `cluster.json`. */
    key: string;
    /** What stands there. */
    entry(address: string): object;
    /** The same, for people. */
    text(entry: never): string;
  };
}
