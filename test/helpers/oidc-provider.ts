import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Provider from 'oidc-provider';
import type { WebSettings } from '../../infra/roles/gate-web-settings.ts';

export interface TestProvider {
  settings: Required<WebSettings>;
  /** The claims of the person who logs in next. Without any, the person declines. */
  person: { email?: string; email_verified?: boolean; xms_edov?: boolean } | undefined;
  isDown: boolean;
  stop(): Promise<void>;
}

/** A real OpenID Connect provider that asks nothing. Its clients are `feitian`, with a secret, and `public`. With `isEntra`, the ID token has the claims. */
export async function startOidcProvider(gateOrigin: string, { isEntra = false } = {}): Promise<TestProvider> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  // Another host name than the gate's, so that a browser treats it as another site.
  const oidcIssuer = `http://localhost:${(server.address() as AddressInfo).port}`;
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-oidc-'));
  const oidcClientSecretFile = join(directory, 'secret');
  await writeFile(oidcClientSecretFile, 'a+secret\n');
  const self: TestProvider = {
    settings: { oidcIssuer, oidcClientId: 'feitian', oidcClientSecretFile },
    person: undefined,
    isDown: false,
    async stop() {
      server.close().closeAllConnections();
      await rm(directory, { recursive: true });
    },
  };
  const redirect_uris = [`${gateOrigin}/auth/oidc/callback`];
  const provider = new Provider(oidcIssuer, {
    clients: [
      { client_id: 'feitian', client_secret: 'a+secret', redirect_uris },
      { client_id: 'public', token_endpoint_auth_method: 'none', redirect_uris },
    ],
    claims: { email: ['email', 'email_verified', 'xms_edov'] },
    conformIdTokenClaims: !isEntra,
    pkce: { required: () => true },
    features: { devInteractions: { enabled: false } },
    findAccount: (_, sub) => ({
      accountId: sub,
      claims: (use) => ({ sub, ...self.person, ...(use === 'userinfo' && { xms_edov: undefined }) }),
    }),
  });
  server.on('request', async (request, response) => {
    if (self.isDown) return response.destroy();
    if (!request.url!.startsWith('/interaction/')) return await provider.callback()(request, response);
    const { params } = await provider.interactionDetails(request, response);
    const grant = new provider.Grant({ accountId: 'person', clientId: params.client_id as string });
    grant.addOIDCScope('openid email');
    const accepted = { login: { accountId: 'person' }, consent: { grantId: await grant.save() } };
    await provider.interactionFinished(request, response, self.person ? accepted : { error: 'access_denied' });
  });
  return self;
}
