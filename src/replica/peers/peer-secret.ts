import type { DenyCode } from '../../protocol/peer/frames.ts';

const REMEDY = 'start every node with the same --peer-secret-file';

/** Explains to the operator why two nodes failed to authenticate, and what to do about it. */
const sentences: Record<DenyCode, (checking: string, checked: string) => string> = {
  SECRET_MISSING: (checking, checked) =>
    `${checking} asks its peers for proof of a secret, and ${checked} gives none: ${REMEDY}`,
  SECRET_UNEXPECTED: (checking, checked) =>
    `${checked} asks its peers for proof of a secret, and ${checking} has none: ${REMEDY}`,
  SECRET_WRONG: (checking, checked) =>
    `${checking} and ${checked} have different peer secrets: ${REMEDY}`,
};

/**
 * Explains a failed authentication between two nodes.
 * @param checking the name of the node that asked for a proof.
 * @param checked the name of the other node.
 */
export const secretError = (code: DenyCode, checking: string, checked: string): string =>
  sentences[code](checking, checked);
