// Figures of the last release, which take long to measure and don't change. Their file also says what
// they depend on, so that figures from different conditions are never compared.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';

/** Everything that the figures depend on, such as the commit and the version of Node.js. */
export type Conditions = Readonly<Record<string, string>>;

export class StoredFigures<Figure> {
  /** Why the file's figures can't be used; null if they can. */
  readonly misfit: string | null;
  private readonly path: string;
  private readonly conditions: Conditions;
  private readonly figures: Map<string, Figure>;

  constructor(path: string, conditions: Conditions) {
    this.path = path;
    this.conditions = conditions;
    const file: { conditions: Conditions; figures: Record<string, Figure> } | null = existsSync(
      path,
    )
      ? JSON.parse(readFileSync(path, 'utf8'))
      : null;
    this.misfit = file === null ? 'none are stored' : differenceOf(file.conditions, conditions);
    this.figures = new Map(this.misfit === null ? Object.entries(file!.figures) : []);
  }

  /** @returns null unless there is a figure for each name */
  get(names: readonly string[]): Figure[] | null {
    const hasAll = names.every((name) => this.figures.has(name));
    return hasAll ? names.map((name) => this.figures.get(name)!) : null;
  }

  /** Writes the file with these figures added. Figures from other conditions are dropped. */
  add(names: readonly string[], figures: readonly Figure[]): void {
    for (const [at, name] of names.entries()) this.figures.set(name, figures[at]!);
    const sorted = [...this.figures].sort(([a], [b]) => (a < b ? -1 : 1));
    const file = { conditions: this.conditions, figures: Object.fromEntries(sorted) };
    writeFileSync(this.path, `${JSON.stringify(file, null, 2)}\n`);
  }
}

function differenceOf(stored: Conditions, now: Conditions): string | null {
  const name = Object.keys({ ...stored, ...now }).find((name) => stored[name] !== now[name]);
  return name === undefined ? null : `they are for ${name} ${stored[name]}, not ${now[name]}`;
}
