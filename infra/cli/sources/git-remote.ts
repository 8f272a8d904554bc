/** Resolves a ref on a Git server, and checks it out with its submodules. */

import { relative } from 'node:path';
import { messageOf } from '../../../services/base/errors.ts';
import { proxyFor } from '../../../services/base/proxy-for.ts';
import { runProgram } from '../../../services/base/run-program.ts';
import { MINUTE_MS } from '../../../services/base/units.ts';
import { FETCH_MINUTES_MAX, sourceHashSchema } from '../../../services/fuxi/source-contract.ts';
import { missingSubmodules } from '../repository/submodules.ts';
import { SourceRefusal } from './refusal.ts';

const SETTINGS = [
  'core.autocrlf=false',
  'core.hooksPath=/dev/null',
  // Clears the helpers of the node's own configuration.
  'credential.helper=',
];
/** A server that doesn't list its refs fails after a minute. A download has no such limit, because the server may be silent while it makes a pack. */
const LIST_SETTINGS = ['-c', 'http.lowSpeedLimit=1', '-c', 'http.lowSpeedTime=60'];
/** Submodules and redirects can name any protocol, such as `file`. */
const VARIABLES = { GIT_ALLOW_PROTOCOL: 'https:http', GIT_TERMINAL_PROMPT: '0', GIT_LFS_SKIP_SMUDGE: '1', LC_ALL: 'C' };
const CREDENTIAL_HELPER = `!f() { printf 'username=%s\\npassword=%s\\n' "$LOGIN_USER" "$LOGIN_PASSWORD"; }; f`;
/** GitHub, GitLab and Gitea accept a token with any user name. */
const TOKEN_USER = 'oauth2';

export interface ResolvedRef {
  /** What to fetch: the whole name of the ref, or the hash. */
  name: string;
  commit: string;
}

export class GitRemote {
  readonly #url: string;
  readonly #directory: string;
  readonly #login: { user: string; password: string } | undefined;

  /** @param directory an empty one, for the checkout. @param login `user:password` or a token */
  constructor(url: string, directory: string, login: string | undefined) {
    this.#url = url;
    this.#directory = directory;
    const [, user = TOKEN_USER, password] = /^(?:([^:]*):)?(.+)$/s.exec(login?.trim() ?? '') ?? [];
    this.#login = password === undefined ? undefined : { user, password };
  }

  async resolve(ref = 'HEAD'): Promise<ResolvedRef> {
    if (sourceHashSchema.safeParse(ref).success) return { name: ref, commit: ref };
    const names = ref === 'HEAD' || ref.startsWith('refs/') ? [ref] : [`refs/heads/${ref}`, `refs/tags/${ref}`];
    const listed = await this.#git(...LIST_SETTINGS, 'ls-remote', this.#url, ...names.flatMap((name) => [name, `${name}^{}`]));
    const hashes = new Map(listed.split('\n').map((line) => line.split('\t').reverse() as [string, string]));
    const [found, other] = names.flatMap((name) => {
      // An annotated tag has a hash of its own.
      const commit = hashes.get(`${name}^{}`) ?? hashes.get(name);
      return commit === undefined ? [] : { name, commit };
    });
    if (!found) {
      const advice = /^[0-9a-f]{4,}$/i.test(ref) ? '; a commit needs its whole hash, in lower case' : '';
      throw new SourceRefusal('InvalidSource', `${this.#url} has no branch or tag ${ref}${advice}`);
    }
    if (other) throw new SourceRefusal('InvalidSource', `${ref} is both a branch and a tag; write ${found.name} or ${other.name}`);
    return found;
  }

  /** @param depth how many commits of the history are fetched. @returns the commit, which is a later one if the ref has just moved */
  async checkOut({ name, commit }: ResolvedRef, depth: number): Promise<string> {
    await this.#git('init', '--quiet', ...(commit.length > 40 ? ['--object-format=sha256'] : []));
    // The URLs of submodules may be relative to this one.
    await this.#git('remote', 'add', 'origin', this.#url);
    await this.#git('fetch', '--quiet', '--no-tags', `--depth=${depth}`, 'origin', name);
    await this.#git('checkout', '--quiet', '--detach', 'FETCH_HEAD');
    await this.#git('submodule', '--quiet', 'update', '--init', '--recursive', '--checkout', '--depth=1');
    const [missing] = missingSubmodules(this.#directory);
    if (missing) throw new SourceRefusal('InvalidSource', `the submodule ${relative(this.#directory, missing)} can't be checked out`);
    return (await this.#git('rev-parse', 'HEAD')).trim();
  }

  async #git(...args: string[]): Promise<string> {
    // Only this server gets the login, and not that of a submodule or a redirect.
    const helper = this.#login ? [`credential.${/^\w+:\/\/[^/]+/.exec(this.#url)?.[0]}.helper=${CREDENTIAL_HELPER}`] : [];
    const settings = [...SETTINGS, ...helper].flatMap((setting) => ['-c', setting]);
    const env = { ...VARIABLES, LOGIN_USER: this.#login?.user, LOGIN_PASSWORD: this.#login?.password };
    try {
      // This refuses a malformed proxy, which Git would quote with its password.
      proxyFor(new URL(this.#url));
      return (await runProgram('git', [...settings, ...args], { cwd: this.#directory, env, timeoutMs: FETCH_MINUTES_MAX * MINUTE_MS }))
        .stdout;
    } catch (error) {
      throw this.#explain(messageOf(error));
    }
  }

  #explain(said: string): SourceRefusal {
    const text = this.#login ? said.replaceAll(this.#login.password, '***') : said;
    const advice = ADVICE.find(([pattern]) => pattern.test(text))?.[1];
    return new SourceRefusal('SourceUnavailable', [`${this.#url} can't be fetched: ${text}`, advice].filter(Boolean).join('\n'));
  }
}

const ADVICE: readonly [RegExp, string][] = [
  [/could not read Username/, 'Name a secret with a token or "user:password" in "login". It is sent only to the server in "git"'],
  [/Authentication failed|error: 40[13]/, 'Check the secret that "login" names: it has a token or "user:password"'],
  [/transport '\w+' not allowed/, 'Give each submodule a relative URL, or one with https://'],
  [/not our ref|unadvertised object/, 'Push that commit, or name a branch or tag in "ref"'],
];
