/** The authorization code flow of OpenID Connect, with PKCE. */
import { readFileSync } from 'node:fs';
import * as openid from 'openid-client';
import { messageOf } from '../../../services/base/errors.ts';
import { fetchExternal } from '../../../services/base/fetch-external.ts';
import { onDemand } from '../../../services/base/on-demand.ts';
import { ClusterError, STATUS } from '../../errors.ts';
import { WEB_SETTINGS, type WebSettings } from '../../roles/gate-web-settings.ts';
import { GateError } from '../../temporal/gate-contract.ts';

/** The secrets that tie the provider's answer to the browser that began the login. */
export interface OidcChecks {
  pkceCodeVerifier: string;
  expectedState: string;
  expectedNonce: string;
}

export interface OidcProvider {
  host: string;
  /** Errors: Unavailable. */
  begin(callback: URL): Promise<{ location: string; checks: OidcChecks }>;
  /** `callback` has the provider's answer in its query. `isVerified` is undefined if the provider does not say. Errors: Unauthenticated. */
  finish(callback: URL, checks: OidcChecks): Promise<{ email: string; isVerified: boolean | undefined }>;
}

/** Contacts the provider only at the first login, so that the gate starts without it. Errors: BadConfig. */
export function createOidcProvider({ oidcIssuer, oidcClientId, oidcClientSecretFile }: WebSettings): OidcProvider | undefined {
  if (!oidcIssuer && !oidcClientId && !oidcClientSecretFile) return undefined;
  if (!oidcIssuer || !oidcClientId)
    throw new ClusterError(
      'BadConfig',
      `OpenID Connect needs both ${WEB_SETTINGS.oidcIssuer.variable} and ${WEB_SETTINGS.oidcClientId.variable}`,
    );
  const issuer = new URL(oidcIssuer);
  const { host } = issuer;
  const authentication = oidcClientSecretFile ? secretAuthentication(readSecret(oidcClientSecretFile)) : openid.None();
  const execute = [openid.enableNonRepudiationChecks, ...(issuer.protocol === 'http:' ? [openid.allowInsecureRequests] : [])];
  // undici's types of requests and responses differ from the global ones only in name.
  const options = { execute, [openid.customFetch]: fetchExternal as unknown as openid.CustomFetch };
  const configuration = onDemand(() => openid.discovery(issuer, oidcClientId, undefined, authentication, options));
  return {
    host,
    async begin(callback) {
      const config = await configuration.get().catch((error: unknown) => {
        throw new GateError(STATUS.Unavailable, `The gate can't use ${host}: ${describe(error)}. Try again, or use your access key.`);
      });
      const checks = {
        pkceCodeVerifier: openid.randomPKCECodeVerifier(),
        expectedState: openid.randomState(),
        expectedNonce: openid.randomNonce(),
      };
      const { href } = openid.buildAuthorizationUrl(config, {
        redirect_uri: callback.href,
        scope: 'openid email',
        state: checks.expectedState,
        nonce: checks.expectedNonce,
        code_challenge: await openid.calculatePKCECodeChallenge(checks.pkceCodeVerifier),
        code_challenge_method: 'S256',
      });
      return { location: href, checks };
    },
    async finish(callback, checks) {
      try {
        const config = await configuration.get();
        const tokens = await openid.authorizationCodeGrant(config, callback, checks);
        const claims = tokens.claims()!;
        // A provider may leave these claims out of the ID token.
        const isComplete = 'email' in claims && isEmailVerified(claims) !== undefined;
        const person = isComplete ? claims : await openid.fetchUserInfo(config, tokens.access_token, claims.sub);
        if (typeof person.email !== 'string') throw new Error('it sent no e-mail address');
        return { email: person.email, isVerified: isEmailVerified(person) };
      } catch (error) {
        throw new GateError(STATUS.Unauthenticated, `The login at ${host} failed: ${describe(error)}.`);
      }
    },
  };
}

/**
 * Microsoft Entra sends no `email_verified`, and a tenant can give an account any `email`. Its optional claim `xms_edov` says that the owner of the
 * address's domain was verified. Amazon Cognito sends its flag as a string.
 */
function isEmailVerified({ email_verified, xms_edov }: Record<string, unknown>): boolean | undefined {
  const flag = email_verified ?? xms_edov;
  return flag === undefined ? undefined : flag === true || flag === 'true';
}

/** Prefers the request's body, because providers disagree on how to decode the id and secret in a Basic header. */
function secretAuthentication(secret: string): openid.ClientAuth {
  return (server, ...rest) => {
    const isPosted = server.token_endpoint_auth_methods_supported?.includes('client_secret_post');
    return (isPosted ? openid.ClientSecretPost : openid.ClientSecretBasic)(secret)(server, ...rest);
  };
}

function readSecret(file: string): string {
  try {
    const secret = readFileSync(file, 'utf8').trim();
    if (secret === '') throw new Error(`${file} is empty`);
    return secret;
  } catch (cause) {
    const { variable } = WEB_SETTINGS.oidcClientSecretFile;
    throw new ClusterError('BadConfig', `${variable} must be the full path of a file with the client secret: ${messageOf(cause)}`, {
      cause,
    });
  }
}

/** The library's own messages are general. The provider's error code, or the cause, says more. */
function describe(error: unknown): string {
  if (error instanceof openid.ResponseBodyError || error instanceof openid.AuthorizationResponseError) return error.error;
  return messageOf(error instanceof Error && error.cause instanceof Error ? error.cause : error);
}
