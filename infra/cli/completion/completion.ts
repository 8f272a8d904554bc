import { Argument, type Command } from 'commander';
import { bashScript } from './bash.ts';
import { completionContextsOf } from './contexts.ts';
import { fishScript } from './fish.ts';
import { zshScript } from './zsh.ts';

const SCRIPTS = { bash: bashScript, zsh: zshScript, fish: fishScript };

export function register(program: Command): void {
  program
    .command('completion')
    .description('print a script that lets your shell complete verbs and options with the tab key')
    .addArgument(new Argument('<shell>').choices(Object.keys(SCRIPTS)))
    .addHelpText(
      'after',
      `
In ~/.bashrc:                source <(feitian completion bash)
In ~/.zshrc, after compinit: source <(feitian completion zsh)
For fish, once:              feitian completion fish > ~/.config/fish/completions/feitian.fish`,
    )
    .action((shell: keyof typeof SCRIPTS) => {
      process.stdout.write(SCRIPTS[shell](completionContextsOf(program)));
    });
}
