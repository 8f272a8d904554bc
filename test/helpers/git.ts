import { execFileSync } from 'node:child_process';

const SETTINGS = ['user.name=test', 'user.email=test@example.com', 'commit.gpgSign=false', 'protocol.file.allow=always'];

export const git = (cwd: string, ...args: string[]): string =>
  execFileSync('git', [...SETTINGS.flatMap((setting) => ['-c', setting]), ...args], { cwd, encoding: 'utf8', stdio: 'pipe' });

/** Commits ignored files too. @returns the directory */
export function commitAll(directory: string): string {
  git(directory, 'init');
  git(directory, 'add', '-f', '.');
  git(directory, 'commit', '--allow-empty', '-m', 'all');
  return directory;
}
