import { counted } from '../../base/texts.ts';
import type { Warning } from '../import/found.ts';

const UNITS = [
  ['day', 86_400],
  ['hour', 3600],
  ['minute', 60],
] as const;

/**
 * Says when an RDB file was saved, because an old one lacks the writes since.
 * @param ctime the file's field of that name, in seconds since 1970
 * @returns null if it isn't a time
 */
export function fileAge(ctime: string, nowMs: number): Warning | null {
  if (!/^\d{1,11}$/.test(ctime)) return null;
  const time = new Date(1000 * Number(ctime)).toISOString().replace('.000', '');
  const seconds = Math.floor(nowMs / 1000) - Number(ctime);
  const [unit, size] = UNITS.find(([, size]) => seconds >= 2 * size) ?? ['second', 1];
  const age =
    seconds < 0
      ? "ahead of this machine's clock"
      : `${counted(Math.floor(seconds / size), unit)} ago`;
  return { warning: `the RDB file was saved at ${time}, ${age}`, isNote: true };
}
