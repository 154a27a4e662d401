import type { Block } from './documents.ts';

// Decides how each fenced block of the documentation is tested. test/README.md explains it for writers.

/** Output, syntax and diagrams. */
const NO_EXAMPLES = ['text', ''];

/** test/real/basic/readme.test.ts runs these on every page, each page with an empty cluster. */
export const COMMON_LANGUAGES = [
  'console',
  'prompt',
  'nc',
  'js',
  'lua',
  'acl',
  'jsonl',
  'sh',
] as const;
export type CommonLanguage = (typeof COMMON_LANGUAGES)[number];

/** These pages need several machines, other servers or visitors. Their tests run their blocks in
 *  `OWN_LANGUAGES`. */
export const OWN_TESTS: Readonly<Record<string, string>> = {
  'docs/building/embedded.md': 'test/real/api/embedded.test.ts',
  'docs/building/recipes.md': 'test/real/redis/recipes.test.ts',
  'docs/from-redis/frameworks.md': 'test/real/redis/sentinel/frameworks.test.ts',
  'docs/from-redis/job-queues.md': 'test/real/redis/sentinel/queues.ts',
  'docs/from-redis/load-balancer.md': 'test/real/production/upgrade-main.ts',
  'docs/from-redis/migrating.md': 'test/real/redis/migrating.test.ts',
  'docs/from-redis/gateway.md': 'test/server/gateway/tls.test.ts',
  'docs/from-redis/other-modes.md': 'test/real/redis/job-queue-page.test.ts',
  'docs/from-redis/packages.md': 'test/structure/package-table.test.ts',
  'docs/operating/backup.md': 'test/real/backup/archive.test.ts',
  'docs/operating/beyond-one-cluster.md': 'test/real/redis/sharding.test.ts',
  'docs/operating/cluster.md': 'test/real/manual/operating.test.ts',
  'docs/operating/failures.md': 'test/cli/failures-page.test.ts',
  'docs/operating/production.md': 'test/real/production/deployment.ts',
  'docs/operating/recovery.md': 'test/real/backup/recovery-page.test.ts',
  'docs/operating/security.md': 'test/real/manual/securing.test.ts',
  'docs/operating/undo.md': 'test/real/backup/undo.test.ts',
  'examples/follow-changes.md': 'test/real/server/changes.test.ts',
  'examples/sentinel/frameworks.md': 'test/real/redis/sentinel/frameworks.test.ts',
  'examples/sentinel/job-queues.md': 'test/real/redis/sentinel/queues.ts',
  'src/raft/README.md': 'test/raft/counter-host.test.ts',
};

const OWN_LANGUAGES = ['sh', 'mjs', 'ts', 'json', 'python', 'ruby', 'php', 'yaml'];

/** Commands that change the machine or the checkout, take hours, or need containers. */
const NOT_RUN = /^\s*(npm|git|systemctl|kubectl|docker|dkvs sim .*--minutes)\b/m;

/** Whether a test can run the script. The others are only checked (docs.test.ts). */
export const canRun = (script: string): boolean => !NOT_RUN.test(script);

/** Null: nothing would test the block. */
export function testOf(
  path: string,
  block: Block,
): 'common' | 'own' | 'checked' | 'no example' | null {
  const { language, lines } = block;
  if (NO_EXAMPLES.includes(language)) return 'no example';
  if (language === 'sh' && !canRun(lines.join('\n'))) return 'checked';
  if (path in OWN_TESTS && OWN_LANGUAGES.includes(language)) return 'own';
  return COMMON_LANGUAGES.some((common) => common === language) ? 'common' : null;
}
