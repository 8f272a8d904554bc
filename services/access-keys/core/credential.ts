/** The credential of an AWS signature, `<access key id>/<yyyymmdd>/<region>/<service>/aws4_request`: who signed, and the signature's scope. */
export interface Credential {
  readonly accessKeyId: string;
  readonly date: string;
  readonly region: string;
  readonly service: string;
}

const DAY = /^\d{4}(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])$/;

/** @returns the credential, or an error text to embed in a sentence. The region is not checked. */
export function parseCredential(text: string, expectedService: string): Credential | string {
  const parts = text.split('/');
  const [accessKeyId, date, region, service, end] = parts as [string, string, string, string, string];
  if (parts.length !== 5) return 'the Credential is mal-formed; expecting "<YOUR-AKID>/YYYYMMDD/REGION/SERVICE/aws4_request".';
  if (service !== expectedService) return `incorrect service ${quote(service)}. This endpoint belongs to ${quote(expectedService)}.`;
  if (end !== 'aws4_request') return `incorrect terminal ${quote(end)}. This endpoint uses "aws4_request".`;
  if (!DAY.test(date)) return `incorrect date format ${quote(date)}. This date in the credential must be in the format "yyyyMMdd".`;
  return { accessKeyId, date, region, service };
}

export const wrongRegion = (given: string, expected: string): string => `the region ${quote(given)} is wrong; expecting ${quote(expected)}`;

const quote = (text: string): string => JSON.stringify(text);

const TIMESTAMP = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/;

/** Parses a timestamp such as `20130524T000000Z` to Unix milliseconds. */
export function parseTimestamp(text: string): number | undefined {
  const match = TIMESTAMP.exec(text);
  if (!match) return undefined;
  const [, year, month, day, hour, minute, second] = match;
  const ms = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  return Number.isNaN(ms) ? undefined : ms;
}

export const formatTimestamp = (ms: number): string => `${new Date(ms).toISOString().slice(0, 19).replaceAll(/[-:]/g, '')}Z`;
