/** Decides how many failures a cluster survives now, which hosts may stop, and what the operator should do. */
import { isAlmostFull } from '../../base/disk-reserve.ts';
import { quantity } from '../../base/units.ts';
import type { ClusterReport, Finding, HostAddress, HostReport } from '../status-contract.ts';
import { diskFinding, RESTART_HOST } from './disk-finding.ts';
import { isolationFinding } from './links.ts';
import {
  chunkRequirement,
  type Observations,
  type ObservedCompute,
  type ObservedHost,
  type Requirement,
  serviceRequirements,
  spareOf,
} from './requirements.ts';

/** Temporal's timers and the merged logs rely on the hosts' clocks. */
const CLOCK_SKEW_MS_MAX = 2_000;

const WITHOUT_MAJORITY =
  'bring it back: no host can join or leave without a majority of the control hosts. If they are lost, restore a backup';

type Rule = Omit<Requirement, 'advice'>;

export function clusterReport(seen: Observations): ClusterReport {
  const { hosts, compute = [], chunks, workloads, unknown } = seen;
  const services = serviceRequirements(seen);
  const required = [...services, ...chunks.filter(({ isUnreplicated }) => !isUnreplicated).map(chunkRequirement)];
  const isAvailable = services.every((each) => spareOf(each) >= 0);
  const survives = unknown.length > 0 ? 0 : Math.max(0, Math.min(...required.map(spareOf)));
  const controlCount = Math.max(hosts.filter(({ isControl }) => isControl).length, Math.min(3, hosts.length));
  const survivesWanted = Math.floor((controlCount - 1) / 2);

  const unknowns = unknown.map(({ what, reason }) => `the state of ${what} is unknown: ${reason}`);
  const stopRisksOf = (name: string): string[] => {
    const needsHost = (rule: Rule): boolean => spareOf(rule) === 0 && rule.hosts.includes(name);
    const databases = workloads.filter((each) => each.isReplicated && needsHost(each));
    return [...[...required.filter((each) => spareOf(each) < 0 || needsHost(each)), ...databases].map(describe), ...unknowns];
  };
  const hostReportOf = (host: ObservedHost): HostReport => {
    const { name, address, isControl, isLeaving, status } = host;
    const state = !status ? 'down' : isLeaving ? 'leaving' : hostFindings(host, seen).length > 0 ? 'troubled' : 'up';
    return { name, address, isControl, state, duties: dutiesOf(name, seen), stopRisks: stopRisksOf(name), status };
  };
  const unreplicated = chunks
    .filter(({ isUnreplicated }) => isUnreplicated)
    .map(({ nodes, chunks }) => ({
      what: `${quantity(chunks, 'chunk')} of files with one replica, such as the shuffle output of running jobs`,
      hosts: nodes,
      needed: 1,
    }));
  const down = hosts.filter(({ status }) => !status).length;
  const verdict = !isAvailable
    ? 'the cluster is not available'
    : unknown.length > 0
      ? 'unknown whether it survives the loss of one'
      : describeSurvival(survives, down);
  return {
    summary: `${quantity(hosts.length, 'host')}${down > 0 ? `, ${down} down` : ''}; ${verdict}`,
    survives,
    survivesWanted,
    isAvailable,
    hosts: hosts.map(hostReportOf),
    ...(compute.length > 0 && { computeHosts: compute.map(({ name, address, state }) => ({ name, address, state })) }),
    problems: [
      ...hosts.filter(({ status }) => !status).map((host) => downFinding(host, seen)),
      ...hosts.flatMap((host) => hostFindings(host, seen)),
      ...required.filter((each) => spareOf(each) < survivesWanted).map((each) => ({ problem: describe(each), advice: each.advice })),
      ...compute.flatMap(computeFindings),
      ...unknowns.map((problem) => ({ problem, advice: 'if that lasts, see: feitian logs' })),
    ],
    exceptions: [...workloads, ...unreplicated].filter((each) => spareOf(each) < survivesWanted).map(describe),
  };
}

/** The report if no control host gives one. */
export const outageReport = (control: readonly HostAddress[], reason: string): ClusterReport => ({
  summary: 'the cluster is not available from here',
  survives: 0,
  survivesWanted: Math.floor((control.length - 1) / 2),
  isAvailable: false,
  hosts: control.map(({ name, address }) => ({ name, address, isControl: true, state: 'down', duties: [], stopRisks: [reason] })),
  problems: [
    { problem: reason, advice: 'check the network, and on those hosts: feitian status, systemctl status feitian-host, feitian logs agent' },
  ],
  exceptions: [],
});

/** The report without the names of other teams' things, and without the hosts' paths and error messages. */
export function reportForMembers(report: ClusterReport): ClusterReport {
  const { hosts, survives, survivesWanted, isAvailable, exceptions } = report;
  const isWell = isAvailable && survives >= survivesWanted && hosts.every(({ state }) => state !== 'down');
  const lacksSpace = hosts.some(({ status }) => status && isAlmostFull(status.disk));
  return {
    ...report,
    hosts: hosts.map(({ status: _, ...host }) => ({ ...host, stopRisks: host.stopRisks.length > 0 ? ['the cluster needs it'] : [] })),
    problems: [
      ...(lacksSpace
        ? [{ problem: 'the disk of a host is full, or almost', advice: 'delete files that you do not need, or tell the administrator' }]
        : []),
      ...(isWell ? [] : [{ problem: 'a host is down, or a part of the cluster lacks redundancy', advice: 'tell the administrator' }]),
    ],
    exceptions: exceptions.length > 0 ? ['files, databases and services that have too few replicas or instances'] : [],
  };
}

function describeSurvival(survives: number, down: number): string {
  if (survives === 0) return `does not survive the loss of ${down > 0 ? 'another' : 'a host'}`;
  return `survives the loss of any ${['one', 'two'][survives - 1] ?? survives}${down > 0 ? ' more' : ''}`;
}

function describe({ what, hosts, needed }: Rule): string {
  if (hosts.length === 0) return `no host has ${what}`;
  return `only ${hosts.join(' and ')} ${hosts.length > 1 ? 'have' : 'has'} ${what}${needed > 1 ? ` (${needed} are needed)` : ''}`;
}

function dutiesOf(name: string, { nuwa, postgres }: Observations): string[] {
  const standby = postgres?.standbys.find(({ host }) => host === name);
  return [
    ...(nuwa.leader === name ? ['Nuwa leader'] : []),
    ...(postgres?.primary === name ? ['Postgres primary'] : []),
    ...(standby ? [standby.isSynchronous ? 'Postgres synchronous standby' : 'Postgres standby'] : []),
  ];
}

function downFinding({ name, address, isControl, reason, isolatedFrom }: ObservedHost, { hosts, nuwa }: Observations): Finding {
  if (isolatedFrom) return isolationFinding(name, isolatedFrom);
  const problem = `the host ${name} (${address}) does not answer${reason ? `: ${reason}` : ''}`;
  if (nuwa.leader === name)
    return { problem, advice: `it still leads Nuwa, so it may only be overloaded. If that lasts, see: feitian logs --host ${name}` };
  const answering = hosts.filter((each) => each.isControl && each.status).length;
  const areMostSilent = 2 * answering < hosts.filter((each) => each.isControl).length;
  if (nuwa.leader === undefined || areMostSilent) return { problem, advice: WITHOUT_MAJORITY };
  const hasSpare = hosts.some((each) => !each.isControl && !each.isLeaving && each.status);
  const move = isControl && hasSpare ? 'its control roles move to a spare host after 5 minutes. ' : '';
  const replace = `run "feitian token", and on a new host "feitian join … --replace ${name}"`;
  return {
    problem,
    advice: `${move}${move ? 'Bring' : 'bring'} it back. If it is lost, ${replace}; or remove it: feitian leave ${name} --dead`,
  };
}

/** An absent compute host is no problem. */
const computeFindings = ({ name, problem }: ObservedCompute): Finding[] =>
  problem === undefined
    ? []
    : [{ problem: `the compute host ${name} takes no work: ${problem}`, advice: `see: feitian logs --host ${name}` }];

function hostFindings({ name, isControl, status, clockSkewMs = 0 }: ObservedHost, { temporal, postgres, nuwa }: Observations): Finding[] {
  if (!status) return [];
  const { problems, processes, disk } = status;
  const found: Finding[] = [];
  const add = (problem: string, advice: string): void => void found.push({ problem: `${name}: ${problem}`, advice });
  const logs = `see: feitian logs --host ${name}`;
  for (const problem of problems) add(problem, logs);
  for (const process of processes.filter(({ state }) => state === 'silent'))
    add(`${process.name} does not answer`, 'its agent restarts it within 90 s');
  if (found.length === 0 && isControl && postgres) {
    if (postgres.primary !== name && !postgres.standbys.some(({ host }) => host === name))
      add('its Postgres does not follow the primary', `${logs} postgres`);
    if (!temporal.includes(name)) add('its Temporal server fails the health check', `${logs} temporal`);
  }
  if (clockSkewMs > CLOCK_SKEW_MS_MAX)
    add(`its clock differs from that of a control host by ${Math.round(clockSkewMs / 1_000)} s`, 'run NTP on all hosts');
  if (nuwa.unwritable?.includes(name))
    add('its Nuwa server could not write its log', `when the disk works and has free space, run on that host: ${RESTART_HOST}`);
  return [diskFinding(name, disk) ?? [], found].flat();
}
