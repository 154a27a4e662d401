import { ExitCode, usageError } from '../../nodejs/exit.ts';
import { didYouMean } from '../../nodejs/settings/suggest.ts';
import type { CliCommand } from '../command.ts';
import { bashScript } from '../completion/bash.ts';
import { fishScript } from '../completion/fish.ts';
import { zshScript } from '../completion/zsh.ts';

const shells: Readonly<Record<string, (commands: readonly CliCommand[]) => string>> = {
  bash: bashScript,
  zsh: zshScript,
  fish: fishScript,
};

export const command: CliCommand = {
  name: 'completion',
  group: 'tools',
  summary: 'Prints a completion script for bash, zsh or fish.',
  usage: 'bash | zsh | fish',
  description: [
    'bash: run the first example, then open a new shell. zsh: save the script as _dkvs in a directory of',
    '$fpath. fish: save it as ~/.config/fish/completions/dkvs.fish.',
  ],
  examples: [
    'dkvs completion bash > ~/.dkvs-completion && echo . ~/.dkvs-completion >> ~/.bashrc',
    'dkvs completion zsh > ~/.zsh/completions/_dkvs',
    'dkvs completion fish > ~/.config/fish/completions/dkvs.fish',
  ],
  options: [],
  actions: Object.keys(shells),
  async run({ positionals, allCommands }, io) {
    const [shell = '', ...more] = positionals;
    const script = Object.hasOwn(shells, shell) && more.length === 0 ? shells[shell] : undefined;
    if (script === undefined) {
      const names = Object.keys(shells);
      const hint = didYouMean(shell, names) || `usage: dkvs completion ${names.join(' | ')}`;
      throw usageError('name one shell', hint);
    }
    io.stdout.write(script(await allCommands()));
    return ExitCode.Ok;
  },
};
