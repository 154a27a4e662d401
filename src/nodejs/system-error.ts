import { getSystemErrorMap } from 'node:util';

/** How file systems refuse symbolic links: shares with the first two, FAT and FUSE with the others. */
const NO_SYMLINKS = /^(ENOTSUP|EOPNOTSUPP|EPERM|ENOSYS)$/;

/** An error of the operating system in words: "no space left on device (ENOSPC)". */
export function systemText({ errno, code, message, syscall }: NodeJS.ErrnoException): string {
  if (syscall === 'symlink' && NO_SYMLINKS.test(code ?? '')) {
    return (
      `its file system refuses symbolic links, which the lock needs (${code}); ` +
      'use a local disk or NFS, or mount an SMB share with mfsymlinks'
    );
  }
  const [, text] = getSystemErrorMap().get(errno ?? 0) ?? [];
  return text === undefined ? message : `${text} (${code})`;
}
