import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { commandTable } from '../../../src/cli/commands.ts';
import { slow } from '../../amount.ts';
import { shellWord } from '../../real/program.ts';
import { missingTool } from '../../tools.ts';
import { outputOfDkvs } from '../run-dkvs.ts';

const scriptFor = (shell: string) => outputOfDkvs(['completion', shell]);

/** Runs a program with this text as standard input. @returns its output. */
function printed(program: readonly [string, ...string[]], text: string): Promise<string> {
  const [name, ...args] = program;
  return new Promise((resolve, reject) => {
    const child = spawn(name, args, { stdio: ['pipe', 'pipe', 'pipe'] });
    let out = '';
    child.stdout.on('data', (chunk) => {
      out += chunk;
    });
    child.stderr.on('data', (chunk) => {
      out += chunk;
    });
    child.on('error', reject).on('close', () => resolve(out));
    child.stdin.end(text);
  });
}

const words = (text: string): readonly string[] => text.trim().split(/\s+/).sort();

/** A typed line, whose last word is completed, and some or all of the expected candidates. */
const cases: readonly [string, readonly string[]][] = [
  ['dkvs sta', ['status']],
  ['dkvs mon', ['monitor']],
  ['dkvs get --js', ['--json']],
  ['dkvs --connect x status --wa', ['--watch']],
  ['dkvs wal ver', ['verify']],
  ['dkvs set k v IF', ['IFDEQ', 'IFDNE', 'IFEQ', 'IFNE', 'IFREV']],
  ['dkvs help incr', ['incr', 'incrby', 'incrbyfloat']],
  ['dkvs completion f', ['fish']],
  ['dkvs serve --data /etc/host', ['/etc/hostname', '/etc/hosts']],
  ['dkvs get --connect ', []],
  ['dkvs --connect 127.0.0.1:7001 sta', ['status']],
  ['dkvs get k --connect 127.0.0.1:7001 --js', ['--json']],
  ['dkvs --connect=10.0.0.1:7001,10.0.0.2:7001 mon', ['monitor']],
  ['dkvs --hist', ['--history-file']],
];

/** Lines typed on a terminal, with Tab, and the arguments that `dkvs` receives. */
const typedLines: readonly [string, string][] = [
  ['dkvs --connect 127.0.0.1:7001 sta\t', '--connect|127.0.0.1:7001|status'],
  ['dkvs --connect=127.0.0.1:7001 mon\t', '--connect=127.0.0.1:7001|monitor'],
  ['dkvs get k --connect 127.0.0.1:7001 --js\t', 'get|k|--connect|127.0.0.1:7001|--json'],
  ['dkvs serve --data=/etc/hostn\t', 'serve|--data=/etc/hostname'],
  [
    'dkvs serve --listen 127.0.0.1:1 --data /etc/hostn\t',
    'serve|--listen|127.0.0.1:1|--data|/etc/hostname',
  ],
];

/** Starts a shell on a terminal, with `dkvs` as a function that prints its arguments. */
const shells = [
  { name: 'bash', rc: 'bashrc', setUp: '', command: 'bash --noprofile --rcfile bashrc -i' },
  { name: 'zsh', rc: '.zshrc', setUp: 'autoload -Uz compinit; compinit -u -D', command: 'zsh -i' },
] as const;

describe('the completion script', () => {
  it('of bash completes commands, flags, words and files', {
    skip: slow || missingTool('bash'),
  }, async () => {
    const ask = ([line]: readonly [string, readonly string[]]) => {
      // Splits the line as bash does.
      const typed = line.split(/ |([=:]+)/).filter((word) => word !== undefined);
      const array = typed.map((word) => `'${word}'`).join(' ');
      return `COMP_LINE='${line}'; COMP_POINT=${line.length}; COMP_WORDS=(${array})
COMP_CWORD=${typed.length - 1}; _dkvs 2> /dev/null; echo "\${COMPREPLY[*]}"`;
    };
    const all: typeof cases = [
      ...cases,
      ['dkvs --timeout=1s sta', ['status']],
      ['dkvs --keep 7d backup --fol', ['--follow']],
      ['dkvs --skip import --dry', ['--dry-run']],
    ];
    const script = `${await scriptFor('bash')}\n${all.map(ask).join('\n')}\n`;
    const lines = (await printed(['bash', '--norc'], script)).split('\n');
    all.forEach(([line, expected], i) => {
      const offered = lines[i]!.split(' ').filter((word) => word !== '');
      if (line.includes('/etc')) assert.ok(offered.includes('/etc/hosts'), lines[i]);
      else assert.deepEqual([...offered].sort(), expected, line);
    });
  });

  it('of fish does too', { skip: slow || missingTool('fish') }, async () => {
    const script = `${await scriptFor('fish')}
${cases.map(([line]) => `echo (complete -C '${line}' | string replace -r '\\t.*' '')`).join('\n')}`;
    // Node's pipes are sockets, and fish can't read a script from a socket.
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-fish-'));
    const file = join(directory, 'script.fish');
    writeFileSync(file, script);
    const lines = (await printed(['fish', '--no-config', file], '')).split('\n');
    rmSync(directory, { recursive: true });
    cases.forEach(([line, expected], i) => {
      if (line.includes('/etc')) assert.ok(words(lines[i]!).includes('/etc/hosts'), lines[i]);
      else if (expected.length > 0) assert.deepEqual(words(lines[i]!), expected, line);
    });
  });

  it('of zsh passes the commands and flags to zsh', {
    skip: slow || missingTool('zsh'),
  }, async () => {
    // Whether zsh completes them is tested on a terminal below.
    const script = `compdef() { print "compdef $*" }
_arguments() { if [[ $1 == -C ]]; then state=$wanted; else print -rl -- "$@"; fi }
_describe() { print -rl -- $commands }
${await scriptFor('zsh')}
wanted=command; _dkvs; wanted=arguments; words=(status); _dkvs; words=(wal); _dkvs`;
    const lines = (await printed(['zsh', '-f'], script)).split('\n');
    assert.equal(lines[0], 'compdef _dkvs dkvs');
    for (const { name, summary } of await commandTable.all()) {
      assert.ok(lines.includes(`${name}:${summary}`), name);
    }
    assert.ok(lines.some((line) => line.startsWith('--watch=-[')));
    assert.ok(lines.includes('*:argument:(dump verify accept)'));
  });

  for (const { name, rc, setUp, command } of shells) {
    const isMissing = process.platform !== 'linux' || missingTool(name) || missingTool('script');
    const skip = (name === 'zsh' && slow) || isMissing;
    it(`works on a terminal with ${name}`, { skip }, async () => {
      const directory = mkdtempSync(join(tmpdir(), `dkvs-${name}-`));
      const print = `dkvs() { local IFS='|'; echo "<$*>"; }`;
      writeFileSync(join(directory, rc), `${setUp}\n${print}\n${await scriptFor(name)}`);
      const terminal = `cd ${shellWord(directory)} && ZDOTDIR=. TERM=dumb exec script -qec '${command}' /dev/null`;
      const typed = [...typedLines.map(([line]) => line), 'exit']
        .map((line) => `${line}\n`)
        .join('');
      const out = await printed(['bash', '-c', terminal], typed);
      rmSync(directory, { recursive: true });
      assert.deepEqual(
        [...out.matchAll(/<([^<>]*)>\r?$/gm)].map(([, words]) => words),
        typedLines.map(([, words]) => words),
        out,
      );
    });
  }

  it('has every command and every flag in each shell', { skip: slow }, async () => {
    const commands = await commandTable.all();
    for (const shell of ['bash', 'zsh', 'fish']) {
      const script = await scriptFor(shell);
      for (const { name, options } of commands) {
        assert.match(script, new RegExp(`\\b${name}\\b`), `${shell}: ${name}`);
        for (const option of options) assert.ok(script.includes(option.name), option.name);
      }
    }
  });
});
