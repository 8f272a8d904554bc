/** Parsers for the values of arguments and options. Commander prints their errors together with the name of the option. */
import { InvalidArgumentError, Option } from 'commander';
import { parseMs } from '../../../services/base/units.ts';
import { localMsOf } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { REPLICAS_MAX } from '../../../services/pangu/contract-fields.ts';
import { parseBytes } from '../../terminal/units.ts';

export function wholeNumber(text: string): number {
  const number = Number(text);
  if (text.trim() === '' || !Number.isInteger(number) || number < 0) refuse('not a whole number.');
  return number;
}

export function positiveNumber(text: string): number {
  return wholeNumber(text) || refuse('not a whole number above 0.');
}

export function parseCores(text: string): number {
  return Number(text) > 0 ? Number(text) : refuse('not a number above 0.');
}

export function replicaCount(text: string): number {
  const number = Number(text);
  if (!Number.isInteger(number) || number < 1 || number > REPLICAS_MAX) refuse(`not a whole number from 1 to ${REPLICAS_MAX}.`);
  return number;
}

/** @returns bytes */
export function size(text: string): number {
  return parseBytes(text) ?? refuse('not a size such as 50MiB.');
}

/** @returns bytes */
export function positiveSize(text: string): number {
  return size(text) || refuse('not a size such as 50MiB.');
}

/** @returns milliseconds */
export function duration(text: string): number {
  return parseMs(text) ?? refuse('not a time such as 500ms, 10s, 2m, 12h or 30d.');
}

/** @returns milliseconds */
export function positiveDuration(text: string): number {
  return duration(text) || refuse('not a time above 0.');
}

/** An option for a positive duration. @param defaultText its default, such as `30d` */
export function durationOption(flags: string, description: string, defaultText?: string): Option {
  const option = new Option(flags, description).argParser(positiveDuration);
  return defaultText === undefined ? option : option.default(duration(defaultText), defaultText);
}

export const waitForAttemptsOption = (): Option =>
  durationOption(
    '--wait-for-jobs <time>',
    'how long running attempts of jobs may take to end, before they are interrupted',
    '1m',
  ).argParser(duration);

/** Validates a date with an optional time. */
export function date(text: string): string {
  return Number.isNaN(localMsOf(text)) ? refuse('not a day such as 2026-01-31, or a time such as 2026-01-31T02:15.') : text;
}

export function day(text: string): string {
  return !text.includes('T') && !Number.isNaN(localMsOf(text)) ? text : refuse('not a day such as 2026-01-31.');
}

/** Parses `a,b`. */
export const list = (text: string): string[] => text.split(',').filter((part) => part !== '');

/** Collects the values of a repeatable option. */
export const collect = (text: string, before: string[] = []): string[] => [...before, text];

function refuse(why: string): never {
  throw new InvalidArgumentError(why);
}
