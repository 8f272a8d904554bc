import { type Command, Option } from 'commander';
import { createLogger } from '../../../services/base/log.ts';
import type { RoleConfig } from '../../../services/roles/config-contract.ts';
import { isRoleName, ROLE_NAMES, type RoleName } from '../../roles/all.ts';
import { ALL_SETTINGS, variableUsageOf } from '../../roles/settings.ts';
import { roleUnit, type Unit } from '../../systemd/units.ts';
import { action, UsageError } from '../../terminal/action.ts';
import { startRole } from './load-role.ts';
import { type RoleFlags, roleConfigs } from './role-configs.ts';
import { runRoles } from './run-roles.ts';
import { checkUserAndPaths, collectUnitInputs, printOrInstall, type SystemdFlags, withSystemdOptions } from './systemd.ts';

/** After this time a role is considered stuck. Exit before a supervisor would kill the process. */
const STOP_MS_MAX = 10_000;
/** A primary hands over to a standby before it stops. */
const POSTGRES_STOP_MS_MAX = 30_000;

/** `feitian run`: runs roles in the foreground, or prints a systemd unit for them. Each role's settings become options of this command. */
export function register(program: Command): void {
  const command = program
    .command('run')
    .description('run roles in this process, in the foreground, until SIGTERM or SIGINT; Tubo stops its services only at SIGINT (Ctrl-C)')
    .argument('<role...>', `one or several of ${ROLE_NAMES.join(', ')}`)
    .addOption(new Option('--json', 'has no effect here: logs are JSON').hideHelp())
    .addHelpText('after', '\nTemporal: TEMPORAL_ADDRESS, TEMPORAL_NAMESPACE, TEMPORAL_API_KEY and the TLS settings of every Temporal SDK.')
    .action(action(run));
  for (const setting of ALL_SETTINGS) {
    const { flag, about, repeats } = setting;
    const variable = variableUsageOf(setting);
    if (repeats) command.option(flag, `${about}; repeat for each (${variable}, separated by commas)`, appendWithComma);
    else command.option(flag, `${about} (${variable})`);
  }
  withSystemdOptions(command);
}

async function run(names: string[], flags: RoleFlags & SystemdFlags): Promise<void> {
  const unknown = names.filter((name) => !isRoleName(name));
  if (unknown.length > 0) throw new UsageError(`no such role: ${unknown.join(', ')}; there are ${ROLE_NAMES.join(', ')}`);
  const roles = [...new Set(names)] as RoleName[];
  const configs = await roleConfigs(roles, flags, process.env);
  if (flags.systemd) return await printOrInstall(unitFor(roles, configs, flags), flags);
  const log = createLogger({ role: roles.join('+'), ...(configs[0]?.node ? { node: configs[0].node.id } : {}) });
  await runRoles({ roles, configs, start: startRole, stopMsMax: roles.includes('postgres') ? POSTGRES_STOP_MS_MAX : STOP_MS_MAX, log });
}

/** Builds the systemd unit. Flags become environment variables, so that no password appears on a command line. */
function unitFor(roles: readonly RoleName[], configs: readonly RoleConfig[], flags: RoleFlags & SystemdFlags): Unit {
  const directories = [...new Set(configs.flatMap(({ dataDir, disks = [] }) => [dataDir, ...disks]))];
  const unitInputs = collectUnitInputs(
    flags,
    directories,
    ALL_SETTINGS.map(({ variable }) => variable),
  );
  const { security } = configs[0]!;
  checkUserAndPaths(unitInputs.user, directories, security ? [security.identityFile, security.trustFile] : []);
  const given = ALL_SETTINGS.flatMap(({ flag, variable }) => {
    const value = flags[new Option(flag).attributeName()];
    return value === undefined ? [] : [[variable, value === true ? 'on' : String(value)]];
  });
  return roleUnit(roles, { ...unitInputs, settings: { ...unitInputs.settings, ...Object.fromEntries(given) } });
}

function appendWithComma(text: string, before?: string): string {
  return before === undefined ? text : `${before},${text}`;
}
