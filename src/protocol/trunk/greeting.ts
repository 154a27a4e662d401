import { encodeRequest } from '../resp/request-writer.ts';

// A trunk begins as a client's connection, whose first command is `GATEWAY TRUNK version name number`.
// Frames follow the reply `+TRUNK`. After any other reply, the node hasn't opened a trunk.

/** The version of the frames. A node refuses a version that it doesn't know. */
const VERSION = '1';

export const ACCEPTED = '+TRUNK\r\n';

export interface Greeting {
  /** A random word that all trunks of one gateway to one address share. */
  readonly name: string;
  /** Rises with each trunk of this name. A trunk's first link closes the trunks with lower numbers. */
  readonly number: number;
}

export const encodeGreeting = ({ name, number }: Greeting): Uint8Array =>
  encodeRequest(['GATEWAY', 'TRUNK', VERSION, name, `${number}`]);

/** @param words the arguments after `GATEWAY TRUNK` @returns null if they are invalid */
export function parseGreeting(words: readonly string[]): Greeting | null {
  const [version, name = '', number = ''] = words;
  const isValid = version === VERSION && /^\w{1,64}$/.test(name) && /^\d{1,15}$/.test(number);
  return isValid ? { name, number: Number(number) } : null;
}
