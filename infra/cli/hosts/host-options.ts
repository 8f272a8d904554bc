/** The options that `init` and `join` share. */

import { existsSync, readFileSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { delimiter, resolve } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { messageOf } from '../../../services/base/errors.ts';
import { levelOf } from '../../../services/base/log.ts';
import { hostNameSchema } from '../../../services/hosts/contract.ts';
import { NO_FIREWALL } from '../../../services/sandbox/contract.ts';
import { HOST_DIR_DEFAULT } from '../../directory/host-file.ts';
import { hostVariablesIn } from '../../hosts/environment.ts';
import { closedAddressOf, openAddressOf } from '../../roles/closed-addresses.ts';
import { ALL_SETTINGS, COMMON_SETTINGS } from '../../roles/settings.ts';
import { readOwnCertificate } from '../../security/own-certificate.ts';
import { BUILDS_VARIABLE } from '../../setup/postgres-builds.ts';
import { say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { requiresOption } from '../shared/requires-option.ts';
import { type Verb, verbWithDirectory } from '../shared/verb.ts';

export interface HostFlags extends VerbOptions {
  address?: string;
  host?: string;
  rack?: string;
  foreground?: boolean;
  monitoring?: boolean;
  certificate?: string;
  certificateKey?: string;
  /** Only `join` has it. */
  compute?: boolean;
}

const { cpu, memory, virtual, labels, disks, sharedDirectories } = COMMON_SETTINGS;
const NODE_SETTINGS = [cpu, memory, virtual, labels, disks, sharedDirectories];

export function parseName(text: string): string {
  const { error } = hostNameSchema.safeParse(text);
  if (error) throw new InvalidArgumentError(`It ${error.issues[0]!.message}.`);
  return text;
}

function parseAddress(text: string): string {
  if (!isIPv4(text)) throw new InvalidArgumentError('It must be an IPv4 address, such as 10.0.0.1.');
  return text;
}

export function hostVerb(program: Command, usage: string, description: string, ...examples: string[]): Verb {
  const command = verbWithDirectory(program, usage, description, examples, HOST_DIR_DEFAULT, HOST_DIR_DEFAULT)
    .option('--address <ip>', 'the address at which other hosts and users reach this host; it can never change', parseAddress)
    .option('--host <name>', 'name of this host and of its node (default: the host name)', parseName)
    .option('--rack <name>', 'give the same to hosts that fail together (default: a rack of its own)', parseName)
    .option('--foreground', 'install no systemd unit, and run until SIGTERM or Ctrl-C')
    .option('--monitoring', 'on a control host, run Prometheus, Alertmanager and Grafana if they are installed (default)')
    .option('--no-monitoring', 'leave them out')
    .option('--certificate <file>', 'your own certificate for the ports of users, with its chain, as PEM')
    .option('--certificate-key <file>', 'key of that certificate')
    .hook('preAction', requiresOption('--certificate', '--certificate-key'))
    .hook('preAction', requiresOption('--certificate-key', '--certificate'));
  const addDirectory = (path: string, before?: string): string => [before ?? [], resolve(path)].flat().join(',');
  for (const setting of NODE_SETTINGS)
    if ('repeats' in setting) command.option(setting.flag, `${setting.about}; repeat for each`, addDirectory);
    else command.option(setting.flag, setting.about);
  return command;
}

/** The given settings, as variables for the host's roles. */
export async function variablesOf(flags: HostFlags): Promise<Record<string, string>> {
  const variables = hostVariablesIn(process.env);
  for (const { variable, schema } of ALL_SETTINGS) {
    const error = variables[variable] && schema.safeParse(variables[variable]).error;
    if (error) throw new UsageError(`${variable}=${variables[variable]}: ${error.issues[0]!.message}`);
  }
  checkVariables(variables);
  for (const { flag, variable, schema } of NODE_SETTINGS) {
    const option = new Option(flag);
    const value = (flags[option.attributeName() as keyof HostFlags] as string | undefined) ?? (process.env[variable] || undefined);
    if (value === undefined) continue;
    const { error } = schema.safeParse(value);
    if (error) throw new UsageError(`${option.long} ${value}: ${error.issues[0]!.message}`);
    variables[variable] = value;
  }
  if (flags.certificate === undefined) return variables;
  const files = { certificateFile: resolve(flags.certificate), keyFile: resolve(flags.certificateKey!) };
  await readOwnCertificate(files, Date.now());
  return { ...variables, FEITIAN_CERTIFICATE: files.certificateFile, FEITIAN_CERTIFICATE_KEY: files.keyFile };
}

/** Refuses the values that fit their schema, but with which a process would not start. Once stored, they would take a running host down. */
function checkVariables(variables: Readonly<Record<string, string>>): void {
  const checks: Record<string, (value: string) => unknown> = {
    FEITIAN_LOG_LEVEL: levelOf,
    FEITIAN_OIDC_CLIENT_SECRET_FILE: (file) => readFileSync(resolve('/', file)),
    FEITIAN_CLOSED_ADDRESSES: (list) => list.match(/[^ ,]+/g)?.map((each) => each === NO_FIREWALL || closedAddressOf(each)),
    FEITIAN_OPEN_ADDRESSES: (list) => list.match(/[^ ,]+/g)?.map(openAddressOf),
  };
  for (const [name, check] of Object.entries(checks))
    try {
      if (variables[name]) check(variables[name]);
    } catch (error) {
      throw new UsageError(`${name}=${variables[name]}: ${messageOf(error)}`);
    }
  for (const directory of variables[BUILDS_VARIABLE]?.split(delimiter) ?? [])
    if (directory && !existsSync(directory)) say(`${BUILDS_VARIABLE}: ${directory} does not exist, so another build is used`);
}
