import type { Dashboard } from '@grafana/grafana-foundation-sdk/dashboard';
import { DATASOURCE } from './panels.ts';
import { dataSource, FOLDER } from './write.ts';

/** URL and credentials of a running Grafana: the token of a service account, or a name and a password. */
export interface GrafanaEndpoint {
  url: string;
  token?: string;
  /** `name:password` */
  user?: string;
}

/**
 * Creates or updates the folder, the data source and all dashboards in a running Grafana. Manual changes to these dashboards are overwritten; others
 * are not touched. Errors say what to do. @returns the URLs of the dashboards
 */
export async function pushDashboards(grafana: GrafanaEndpoint, dashboards: readonly Dashboard[], prometheusUrl: string): Promise<string[]> {
  const request = (method: string, path: string, body?: object) => requestGrafana(grafana, method, path, body);

  if (!(await request('GET', `/api/folders/${FOLDER.uid}`))) await request('POST', '/api/folders', FOLDER);
  const source = `/api/datasources/uid/${DATASOURCE.uid}`;
  const known = (await request('GET', source)) as { isDefault?: boolean } | undefined;
  // Keep the user's choice of the default data source.
  const wanted = { ...dataSource(prometheusUrl), isDefault: known?.isDefault ?? false };
  await (known ? request('PUT', source, wanted) : request('POST', '/api/datasources', wanted));
  const addresses: string[] = [];
  for (const dashboard of dashboards) {
    const body = { dashboard: { ...dashboard, id: null }, folderUid: FOLDER.uid, overwrite: true, message: 'feitian dashboards --push' };
    const { url = '' } = (await request('POST', '/api/dashboards/db', body)) as { url?: string };
    addresses.push(new URL(url, grafana.url).href);
  }
  return addresses;
}

const REQUEST_TIMEOUT_MS = 15_000;

/** @returns the response body; undefined if a GET returns 404. */
async function requestGrafana(
  { url, token, user }: GrafanaEndpoint,
  method: string,
  path: string,
  body?: object,
): Promise<object | undefined> {
  const what = `${method} ${path}`;
  const authorization = token ? `Bearer ${token}` : user ? `Basic ${Buffer.from(user).toString('base64')}` : undefined;
  const response = await fetch(`${url.replace(/\/+$/, '')}${path}`, {
    method,
    headers: {
      accept: 'application/json',
      ...(body ? { 'content-type': 'application/json' } : {}),
      ...(authorization ? { authorization } : {}),
    },
    ...(body ? { body: JSON.stringify(body) } : {}),
    signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
  }).catch((error: Error) => {
    const { cause } = error as { cause?: { code?: string; message?: string } };
    throw new Error(`Grafana does not answer at ${url}: ${cause?.code ?? cause?.message ?? error.message}`, { cause: error });
  });
  const text = await response.text();
  if (!response.headers.get('content-type')?.includes('json'))
    throw new Error(`the server at ${url} is not Grafana's HTTP API: ${what} gave ${response.status} ${response.statusText}`);
  if (method === 'GET' && response.status === 404) return undefined;
  if (!response.ok) throw new Error(`${describeFailure(response.status)} (${what}: ${response.status} ${messageIn(text)})`);
  return JSON.parse(text) as object;
}

function describeFailure(status: number): string {
  switch (status) {
    case 401:
      return 'Grafana needs a login: use --token with the token of a service account, or --user name:password';
    case 403:
      return 'Grafana denied the access: changing data sources and folders needs the role Admin';
    case 412:
      return 'Grafana has another dashboard with the same title, or one of a plugin, which cannot be replaced: rename or delete it';
    default:
      return status >= 500 ? 'Grafana failed' : 'Grafana rejected the request';
  }
}

function messageIn(text: string): string {
  try {
    return String((JSON.parse(text) as { message?: string }).message ?? text);
  } catch {
    return text.slice(0, 200);
  }
}
