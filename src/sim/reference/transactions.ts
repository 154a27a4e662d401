/** The parts of the command TRANSACTION [IFREV key revision …] [count command …]. */
export interface TransactionWords {
  readonly guards: readonly (readonly [key: string, revision: string])[];
  readonly commands: readonly (readonly string[])[];
}

export function splitTransaction(words: readonly string[]): TransactionWords {
  const guards: [string, string][] = [];
  const commands: (readonly string[])[] = [];
  let at = 1;
  for (; words[at] === 'IFREV'; at += 3) guards.push([words[at + 1]!, words[at + 2]!]);
  while (at < words.length) {
    const end = at + 1 + Number(words[at]);
    commands.push(words.slice(at + 1, end));
    at = end;
  }
  return { guards, commands };
}

export function joinTransaction({ guards, commands }: TransactionWords): string[] {
  return [
    'TRANSACTION',
    ...guards.flatMap(([key, revision]) => ['IFREV', key, revision]),
    ...commands.flatMap((command) => [String(command.length), ...command]),
  ];
}
