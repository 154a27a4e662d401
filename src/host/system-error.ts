import { getSystemErrorMap } from 'node:util';

/** An error of the operating system in words: "no space left on device (ENOSPC)". */
export function systemText({ errno, code, message }: NodeJS.ErrnoException): string {
  const [, text] = getSystemErrorMap().get(errno ?? 0) ?? [];
  return text === undefined ? message : `${text} (${code})`;
}
