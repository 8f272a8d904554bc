/** Generates the systemd units that run Feitian's processes. See systemd.service(5), systemd.kill(5) and systemd.exec(5). */
import { CONTROLLERS } from '../../services/base/enable-controllers.ts';
import { ROLE_NAMES, type RoleName } from '../roles/all.ts';

export interface Unit {
  /** Such as `feitian-tubo.service`. */
  name: string;
  /** The unit file, and a separate settings file that only root can read, because settings may contain passwords. */
  files: { path: string; mode: number; text: string }[];
}

export interface UnitOptions {
  /** The program and arguments that run `feitian`. */
  feitian: readonly string[];
  user: string;
  /** Base of relative paths in the settings. */
  workingDirectory: string;
  /** Directories whose disks must be mounted before the unit starts. */
  directories: readonly string[];
  settings: Readonly<Record<string, string>>;
}

/** The unit of a process with these roles. A role runs once per host, so the unit is named after one of them. */
export function roleUnit(roles: readonly RoleName[], unitOptions: UnitOptions): Unit {
  const main = roles.includes('tubo') ? 'tubo' : ROLE_NAMES.find((role) => roles.includes(role))!;
  // Units stop in reverse order, so Tubo starts last: the services that it runs need the other roles until they have ended.
  const startsAfter =
    main === 'tubo'
      ? ROLE_NAMES.filter((role) => role !== main)
      : ROLE_NAMES.slice(0, ROLE_NAMES.indexOf(main)).filter((role) => role !== 'tubo');
  return unitOf(`feitian-${main}`, unitOptions, {
    unit: [
      `Description=Feitian: ${roles.join(' ')}`,
      `After=${startsAfter.map((role) => `feitian-${role}.service`).join(' ')}`,
      'StartLimitIntervalSec=0',
    ],
    service: [
      `ExecStart=${commandLine([...unitOptions.feitian, 'run', ...roles])}`,
      'Restart=always',
      'RestartSec=1',
      'TimeoutStopSec=45',
      '# A process that hangs is killed, and started again.',
      'WatchdogSec=90',
      'WatchdogSignal=SIGKILL',
      'NotifyAccess=all',
      ...(main === 'tubo' ? TUBO_DIRECTIVES : []),
    ],
  });
}

/** A shell script that disables the controllers of the unit's cgroup. With `Delegate`, systemd runs it in the child cgroup `.control`. */
const DISABLE_CONTROLLERS = [
  'group=/sys/fs/cgroup$(sed -n s/^0:://p /proc/self/cgroup)',
  `file=\${group%/.control}/cgroup.subtree_control`,
  `test ! -e "$file" || echo ${CONTROLLERS.map((name) => `-${name}`).join(' ')} >"$file"`,
].join('; ');

const DELEGATE = ['# With --sandbox, Tubo makes control groups below that of this unit.', 'Delegate=yes'];

const TUBO_DIRECTIVES = [
  '# Services go on through a restart or a crash of Tubo. At a stop or a power-off, Tubo ends them in good order.',
  'KillMode=process',
  'KillSignal=SIGINT',
  'RestartKillSignal=SIGTERM',
  ...DELEGATE,
  '# Services keep the control group alive, and cgroup v2 admits the next Tubo only if its children have no controllers.',
  `ExecStopPost=-${commandLine(['/bin/sh', '-c', DISABLE_CONTROLLERS])}`,
];

/** The unit of a whole local cluster. `options` are the arguments of `feitian up`, including `--dir`. */
export function localClusterUnit(name: string, dir: string, options: readonly string[], unitOptions: UnitOptions): Unit {
  return unitOf(`feitian-cluster-${name}`, unitOptions, {
    unit: [`Description=Feitian: the cluster ${name}`],
    service: [
      'Type=oneshot',
      'RemainAfterExit=yes',
      `ExecStart=${commandLine([...unitOptions.feitian, 'up', ...options])}`,
      `ExecStop=${commandLine([...unitOptions.feitian, 'down', '--dir', dir])}`,
      'TimeoutStopSec=120',
      ...DELEGATE,
    ],
  });
}

/** The unit of a host that `feitian init` or `feitian join` has set up. */
export function hostUnit(dir: string, unitOptions: UnitOptions): Unit {
  return unitOf('feitian-host', unitOptions, {
    unit: ['Description=Feitian: this host', 'After=time-sync.target', 'StartLimitIntervalSec=0'],
    service: [
      `ExecStart=${commandLine([...unitOptions.feitian, 'agent', '--dir', dir])}`,
      '# It ends without a failure when the host has left its cluster.',
      'Restart=on-failure',
      'RestartSec=1',
      '# The agent stops the processes in order.',
      'KillMode=mixed',
      'TimeoutStopSec=180',
      ...DELEGATE,
      `ExecStopPost=-${commandLine(['/bin/sh', '-c', DISABLE_CONTROLLERS])}`,
    ],
  });
}

export const fitsInUnit = (text: string): boolean => !/\p{Cc}/u.test(text);

function unitOf(name: string, unitOptions: UnitOptions, lines: { unit: string[]; service: string[] }): Unit {
  const { user, workingDirectory, directories, settings } = unitOptions;
  const texts = [user, workingDirectory, ...directories, ...unitOptions.feitian];
  const unfit = texts.find((text) => !fitsInUnit(text)) ?? Object.keys(settings).find((variable) => !fitsInUnit(settings[variable]!));
  if (unfit) throw new Error(`${JSON.stringify(unfit)} has a line break or another control character, which a unit cannot hold`);
  const settingsFile = `/etc/feitian/${name}.env`;
  const unit = [
    '[Unit]',
    ...lines.unit.filter((line) => line !== 'After='),
    'Wants=network-online.target',
    'After=network-online.target postgresql.service',
    `RequiresMountsFor=${directories.map(quoted).join(' ')}`,
    '',
    '[Service]',
    `User=${user}`,
    `WorkingDirectory=-${workingDirectory.replaceAll('%', '%%')}`,
    `EnvironmentFile=${settingsFile}`,
    ...lines.service,
    '# One program that runs out of memory must not stop the others.',
    'OOMPolicy=continue',
    'LimitNOFILE=1048576',
    'TasksMax=infinity',
    '',
    '[Install]',
    'WantedBy=multi-user.target',
  ];
  const variables = Object.entries(settings).map(([variable, value]) => `${variable}="${value.replaceAll(/["\\`$]/g, '\\$&')}"`);
  return {
    name: `${name}.service`,
    files: [
      { path: `/etc/systemd/system/${name}.service`, mode: 0o644, text: `${unit.join('\n')}\n` },
      { path: settingsFile, mode: 0o600, text: `${variables.join('\n')}\n` },
    ],
  };
}

function quoted(word: string): string {
  return /^[\w@:,./=+-]+$/.test(word) ? word : `"${word.replaceAll(/["\\]/g, '\\$&').replaceAll('%', '%%')}"`;
}

function commandLine(words: readonly string[]): string {
  return words.map((word) => quoted(word).replaceAll('$', '$$$$')).join(' ');
}
