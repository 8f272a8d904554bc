/**
 * The declaration of a role: a service that a process can run. Each module has a `role.ts`, and `infra/roles/all.ts` lists them. From these
 * declarations come the flags and variables of `feitian run`; a local cluster's keys, ports, start order and `cluster.json`; and the manual's tables.
 */
import type { z } from 'zod';
import type { Capability } from '../zhongkui/contract.ts';
import type { StartRole } from './config-contract.ts';

export interface Role {
  name: string;
  /** Short description for help texts and the manual. */
  about: string;
  needs: RoleNeeds;
  /** `work` stops first, as it uses the others, then `storage`, then `coordination`; each in reverse start order. */
  shutdownTier: 'work' | 'storage' | 'coordination';
  /** A cluster runs this role only on request. */
  isOptional?: true;
  /** The URI scheme of the resources that the role protects, such as `oss` for `oss://<cluster>/…`. The administrator may do anything there. */
  resourceScheme?: string;
  /** The role's permissions, besides reading revocations and registering in Nuwa, which every role may do. */
  rights?: Rights;
  /** The role's own settings. `start` gets their values in `RoleConfig.settings`. */
  settings?: Readonly<Record<string, Setting>>;
  /** The role's listener for clients outside the cluster. */
  endpoint?: Endpoint;
  /** Loads the code. A process only loads the roles that it runs. Absent if `infra/cli/cluster/load-role.ts` names the code. */
  load?(): Promise<StartRole>;
}

export interface RoleNeeds {
  /** The role belongs to a node. */
  node?: true;
  /** The role has tables in Postgres. */
  database?: true;
  temporal?: true;
  /** The role discovers other services through Nuwa, or registers there. */
  nuwa?: true;
}

/** Builds a role's capabilities. `uriOf('pangu')` covers all files of the cluster. */
export type Rights = (uriOf: (scheme: string, path?: string) => string) => Capability[];

export interface Setting<Schema extends z.ZodType = z.ZodType> {
  /** The flag of `feitian run`, such as `--oss-region <name>`. */
  flag: string;
  variable: string;
  about: string;
  /** Parses the text of the flag or the variable. The schema's default is the setting's default. */
  schema: Schema;
  /** The flag can be given several times. In the variable, values are separated by commas. */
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
  /** Names of the service and its clients for help texts, as in "port of object storage, for S3 clients". */
  name: string;
  clients: string;
  /** The endpoint can have its own TLS certificate and key, such as `--oss-certificate` and `--oss-key`. */
  tls?: true;
  /** How a cluster displays and records the address. @default not at all */
  advertised?: {
    /** Label in the output of `feitian up` and `feitian status`. */
    label: string;
    clusterFileKey: string;
    /** Builds the value for `cluster.json`. */
    toEntry(address: string, hasTls: boolean): object | string;
    /** Formats that value for display. */
    formatEntry(entry: never): string;
  };
}
