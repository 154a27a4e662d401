/** An export without the white space that marks its first and last line. */
export const unmarked = (text: string): string =>
  text.replaceAll(/[ \t]+}$/gm, '}').replace(/^\s+$/, '');
