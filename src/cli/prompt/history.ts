import {
  chmodSync,
  closeSync,
  fstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  writeSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { missingOf, NOT_UTF8, typedWord, wordsOf } from './quoting.ts';
import { mayHoldSecret } from './secrets.ts';

const ENTRIES_MAX = 1000;
const FILE_BYTES_MAX = 256 * 1024;
/** The longest line that the history keeps. Longer ones are mostly pasted values. */
const ENTRY_CHARS_MAX = 4096;

/** The history file to use if DKVS_HISTORY_FILE isn't set; null if there is no home directory. */
export function defaultHistoryFile(
  env: Readonly<Record<string, string | undefined>>,
): string | null {
  const { XDG_STATE_HOME: state, HOME: home } = env;
  if (state?.startsWith('/')) return join(state, 'dkvs', 'history');
  return home === undefined || home === '' ? null : join(home, '.dkvs_history');
}

/**
 * The commands of all prompts, in memory and in a file that only its owner can read. Each entry
 * is one line, appended in one write, so several prompts can share the file. A file that gets too
 * long is renamed to `FILE.1`, which is read too. Nothing is rewritten, so nothing gets lost.
 *
 * The prompt works without the file: if it can't be read or written, the user is told once.
 */
export class History {
  /** The commands in the history, latest first, as readline expects. */
  readonly entries: string[] = [];
  private file: string | null;
  private readonly onError: (message: string) => void;

  /** @param file the history file; null keeps the history only in memory. */
  constructor(file: string | null, onError: (message: string) => void) {
    this.file = file;
    this.onError = onError;
    if (file === null) return;
    const lines = [...this.read(`${file}.1`), ...this.read(file)];
    for (const line of lines.slice(-ENTRIES_MAX)) this.remember(line);
  }

  /**
   * Adds a complete command, unless it starts with a space, may contain a secret, or is too long.
   */
  add(text: string): void {
    if (!isKept(text)) return;
    const entry = oneLine(text);
    if (entry === null || entry === this.entries[0]) return;
    this.remember(entry);
    this.append(`${entry}\n`);
  }

  private remember(entry: string): void {
    if (!isKept(entry) || entry === this.entries[0]) return;
    this.entries.unshift(entry);
    this.entries.splice(ENTRIES_MAX);
  }

  private read(file: string): readonly string[] {
    try {
      return readFileSync(file, 'utf8').split('\n');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') this.giveUp(error);
      return [];
    }
  }

  private append(line: string): void {
    if (this.file === null) return;
    try {
      mkdirSync(dirname(this.file), { recursive: true, mode: 0o700 });
      const handle = openSync(this.file, 'a', 0o600);
      try {
        // An existing history file may be readable by other users, so its mode is corrected.
        if ((fstatSync(handle).mode & 0o077) !== 0) chmodSync(this.file, 0o600);
        writeSync(handle, line);
        if (fstatSync(handle).size >= FILE_BYTES_MAX) renameSync(this.file, `${this.file}.1`);
      } finally {
        closeSync(handle);
      }
    } catch (error) {
      this.giveUp(error);
    }
  }

  private giveUp(error: unknown): void {
    if (this.file === null) return;
    this.onError(`can't save the history in ${this.file}: ${(error as Error).message}`);
    this.file = null;
  }
}

function isKept(text: string): boolean {
  const isBlank = text.trim() === '';
  return (
    !isBlank &&
    !text.includes(NOT_UTF8) &&
    !text.startsWith(' ') &&
    text.length <= ENTRY_CHARS_MAX &&
    !mayHoldSecret(text)
  );
}

/** Formats a command as one line; null if that isn't possible. */
function oneLine(text: string): string | null {
  if (!text.includes('\n')) return missingOf(text) === 'backslash' ? null : text;
  return wordsOf(text)?.map(typedWord).join(' ') ?? null;
}
