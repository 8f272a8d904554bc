/**
 * Pins `now()` and similar functions to one timestamp for both planning and execution. DuckDB folds the time into the plan as a constant, and the
 * plan decides which rows are fetched. With a different time, execution could need other rows, such as the next day's.
 */
import { quoted } from '../../base/sql-quote.ts';

/** All DuckDB functions that return the query's current time, by return type. */
const FUNCTIONS = {
  'timestamp with time zone': ['now', 'current_timestamp', 'get_current_timestamp', 'transaction_timestamp'],
  'time with time zone': ['current_time', 'get_current_time'],
  date: ['current_date', 'today'],
  timestamp: ['current_localtimestamp', 'localtimestamp'],
  time: ['current_localtime', 'localtime'],
};
const NAMES = new RegExp(`\\b(${Object.values(FUNCTIONS).flat().join('|')})\\b`, 'i');

/** @returns statements that pin the time for a connection; empty if the query does not use the current time */
export function pinTimeSql(sql: string, now: Date): string {
  if (!NAMES.test(sql)) return '';
  const time = `cast(${quoted(now.toISOString())} as timestamp with time zone)`;
  return Object.entries(FUNCTIONS)
    .flatMap(([type, names]) => {
      const value = type.endsWith('with time zone') ? time : `cast(${time} as timestamp)`;
      return names.map((name) => `create or replace temp macro ${name}() as cast(${value} as ${type});`);
    })
    .join('\n');
}
