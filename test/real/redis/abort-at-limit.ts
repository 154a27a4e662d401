const ABORT =
  /^-EXECABORT command (\d+) of the transaction reached the limit .+?, so nothing was applied: (.*\r\n)$/;

/**
 * Unlike Redis, DKVS undoes a transaction that reaches a limit (docs/building/transactions.md).
 * @returns the position of the command, from 0, and its error; null for any other reply
 */
export function abortAtLimit(reply: Buffer): { position: number; error: Buffer } | null {
  const found = ABORT.exec(reply.toString('latin1'));
  return found && { position: Number(found[1]) - 1, error: Buffer.from(`-${found[2]}`, 'latin1') };
}
