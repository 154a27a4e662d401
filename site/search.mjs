// How the search reads a question and ranks sections. test/page/browser/questions.ts has examples.
// If a question misses, first use its words in the manual; if they don't fit there, add keywords to the
// section (keywords.mjs), or a synonym for a word that many sections use.

import { keywordsAt, topicsOf } from './keywords.mjs';

/** The settings of MiniSearch. */
export const miniSearch = {
  options: {
    fields: ['title', 'titles', 'text', 'keywords', 'topics'],
    // Only the build calls these two functions. The browser loads the finished index.
    extractField: (section, field) => {
      if (field === 'topics') return topicsOf(section).map(topicTermOf).join(' ');
      return field === 'keywords' ? keywordsAt(section.id) : section[field];
    },
    tokenize: (text, field) => (field === 'topics' ? text.split(' ') : wordsOf(text)),
    processTerm: stemOf,
  },
  searchOptions: {
    // Only a function's own source reaches the browser, so this one contains those that it calls.
    tokenize: new Function(
      'question',
      `${[termsOf, withCompounds, topicTermOf, synonymsOf, wordsOf, stemOf].join('\n')}
      return termsOf(question);`,
    ),
    // By VitePress's default, one common word in a heading beats a text that has the whole question.
    boost: { title: 2.5, text: 2, titles: 0.6, keywords: 3, topics: 30 },
    boostDocument: weightOf,
    boostTerm: importanceOf,
    fuzzy: typosIn,
    prefix: mayBeUnfinished,
    weights: { fuzzy: 0.15, prefix: 0.2 },
  },
};

// VitePress sends the source of the functions below to the browser, so they can't use anything else here.

function termsOf(typed) {
  const question = withCompounds(typed);
  // A word in capitals, such as RESTORE, is the name of a command.
  const topic = /[a-z]/.test(question) ? [topicTermOf(question)] : [];
  return [...topic, ...synonymsOf(question), ...wordsOf(question)];
}

/** Joins the words that the manual writes as one: `backing up` and `back it up` become `backup`. */
function withCompounds(question) {
  const compounds = `back-up check-list dash-board down-time fail-over hot-spot key-space name-space
    play-ground roll-back snap-shot time-out`;
  return compounds.split(/\s+/).reduce((text, compound) => {
    const [first, second] = compound.split('-');
    const apart = new RegExp(
      `(?<![\\w-])${first}(s|ed|ing)?(-| | it | them )${second}(?=s?\\b)`,
      'gi',
    );
    return text.replace(apart, first + second);
  }, question);
}

/**
 * One term for a whole topic or question, whatever its endings and filler words. So `how to upgrade` and
 * `upgrades` both lead to the topic's main section, although many others mention it.
 */
function topicTermOf(text) {
  const words = wordsOf(text).filter((word) => /^(?!dkvs$)\w+$/i.test(word));
  return words.length === 0 ? '' : `=#${words.map(stemOf).join('+')}`;
}

/** The manual's words for those in a question. A heading among them leads to its section. */
function synonymsOf(question) {
  const synonyms = {
    'addresses and ports':
      'remote\\w*|bind|firewall|expose|(another|other) (machine|host|computer)s?',
    alternatives:
      'vs|versus|competitors?|comparison|compared?(?= (to|with))|zookeeper|consul|memcached|keydb|dragonfly|tikv|foundationdb',
    certificates: 'certs?',
    'change feed': 'notif\\w+|cdc|(watch|listen).* changes?',
    'change addresses': '(ip|hostname).* chang\\w+|(new|chang\\w+) .*(ip|hostname)',
    changelog: 'release notes|what.?s new',
    'client library': 'sdk|typescript|javascript|node\\.?js',
    clocks: 'ntp|skew|drift',
    'closed connections': 'disconnect\\w*|econnreset|connection (reset|lost|drop\\w*)',
    'compare and set guards': 'optimistic',
    'cluster clients': 'redis cluster|cluster mode',
    collections: 'data (types?|structures?)|leaderboards?',
    'command line': 'cli|shell',
    concepts: 'how does (it|dkvs|replication|raft) work|overview',
    'connection refused': '(can.?t|cannot|unable to) connect',
    crashes: 'dies|dead|(goes|is|are|went) down|offline',
    databases: 'namespaces?|\\w*tenan\\w+',
    delete: 'wipe|erase|purge|clear',
    directory: 'folders?|dir',
    docker: 'podman',
    durable: 'persist\\w*|durability|surviv\\w* .*(reboot|restart|crash)',
    'exactly once': 'idempoten\\w+|duplicates?',
    'export and import': 'dump|bulk|csv|seed data',
    failover: 'high(ly)? availab\\w+|ha',
    failures: 'troubleshoot\\w*|broken|not working|(won.?t|doesn.?t|fails to) start',
    'find the program':
      '(biggest|largest) keys|(most|frequently) (used|read|written|accessed|popular)',
    gateway: 'load balanc\\w+|connection string|nginx',
    'getting started': 'node(\\.?js)? version|quick ?start|tutorial|hello world',
    healthy: 'is (up|running|alive)|health ?checks?',
    incr: 'counters?|increment\\w*',
    'keys that expire': 'expiry|expiration|(a|with|set) ttl|time to live',
    kubernetes: 'k8s|helm',
    'kill the leader': '(kill|crash|simulat|test|try)\\w* .*(node|failover|failure)s?',
    language: 'c(?=#|\\+\\+)|golang|spring|dotnet|kotlin|scala|elixir|flask|fastapi|lettuce',
    'late commits': 'slow|sluggish',
    leader: 'primary',
    licence: 'license|open source|is (it|dkvs) free',
    'limit the size of the data': 'evict\\w*|lru|lfu',
    'locks and elections': 'mutex',
    'limits for clients': '(many|max\\w*) (connections|clients)',
    logs: 'log (files?|levels?|output)|logging|debug\\w*|verbose',
    lose: 'loss',
    macos: 'mac|osx|operating systems?|platforms?',
    majority: 'quorum',
    'maximum size': 'max|(biggest|largest)(?! keys)|how (big|large)',
    member: '(add|remov|replac|join)\\w* .*(node|server|machine|replica)s?',
    memory: 'ram|how much (memory|data)',
    'metrics and health': 'grafana|prometheus|datadog|observability',
    migrating: 'migration|existing redis|(mov|switch|copy|import)\\w* .*from redis',
    'missing commands': 'unsupported|commands? .*supported|supported commands',
    node: 'servers?|instances?|replicas?',
    'nodes inside your service': 'embed\\w*|in.process',
    objects: 'json|documents?|serializ\\w+',
    'off site': 's3|offsite|object stor\\w+|cloud storage',
    partition: 'netsplit|network split|cap theorem',
    performance: 'speed|faster|benchmarks?|[qrt]ps|ops|per second',
    permissions: 'rbac|access control|read.only user|restrict\\w*',
    production: 'deploy\\w*|systemd|daemon|(at|on) (boot|startup)|as a service',
    'pub sub': 'publish\\w*|broadcast\\w*',
    queues: 'background (jobs?|tasks?|work)|delayed|dead letter',
    'rate limits': 'throttl\\w+|quotas?',
    'read consistency': 'consistent|eventual\\w*|read your writes|outdated',
    recipes: 'examples?|samples?|use cases?',
    'recover a cluster': 'disaster|(lost|no) quorum|quorum (is )?los[st]',
    reset: 'start\\w* (over|afresh|fresh|from scratch)',
    scan: 'patterns?|wildcards?|iterat\\w+',
    schedules: 'cron|periodic\\w*|recurring|nightly|daily|every (night|day|hour|minute)',
    scripts: 'stored procedures?|lua',
    security: 'secure|harden\\w*',
    'serverless functions': 'lambda|vercel|cloud functions?',
    settings: 'configur\\w+|config file|env|environment variables?',
    'run it in the background':
      'detach\\w*|nohup|github actions|gitlab|(ci|test) (job|pipeline|script)s?|in ci',
    'several regions': 'data ?cent(er|re)s?|geo.?replication|wan',
    'single node': 'without (a )?(cluster|replication)|just one|standalone server',
    sharding: 'scal(e|ing|ability)|horizontal\\w*',
    sizing: 'hardware|requirements|capacity',
    stop: 'shut ?down|maintenance',
    'the memory limit': 'out of memory|oom',
    tls: 'ssl|https|encrypt\\w*',
    transactions: 'atomic\\w*|acid',
    ui: 'gui|web interface|admin panel',
    'undo a mistake': 'accident\\w*|undelete|revert',
    upgrade: 'downgrade|new(er)? version|downtime|rolling|update (dkvs|the cluster)',
    'users and authentication': 'log ?in|credentials?',
  };
  const isAsked = (word) => new RegExp(`\\b(${synonyms[word]})\\b`, 'i').test(question);
  return Object.keys(synonyms)
    .filter(isAsked)
    .flatMap((words) => [...words.split(' '), `=${words}`]);
}

/**
 * Leaves out what every question has. A name such as `peer-secret-file` or `--from` also counts as a whole.
 * So does a short text, after a `=`, so that `KEYS` finds the section with exactly that heading.
 */
function wordsOf(text) {
  const common =
    `a about am an and are as at be by can could did do does doesn don for from has have how i if in into
    is it its me my of on or our s should t that the there this to up use using want was we what when which why will
    with would you your`.split(/\s+/);
  const words = text
    .split(/[^\p{L}\p{N}]+/u)
    .filter((word) => word !== '' && !common.includes(word.toLowerCase()));
  const names = text.match(/\b[a-z\d]+([-_][a-z\d]+)+/gi) ?? [];
  const flags = text.match(/(?<![\w-])--[a-z]+(?![\w-])/g) ?? [];
  const whole = /^.{1,30}$/.test(text.trim()) ? [`=${text.trim()}`] : [];
  return [...names, ...flags, ...words, ...whole];
}

/** Cuts English endings, so that `deleting` finds `deletes`, and `hottest` finds `hot`. */
function stemOf(word) {
  const lower = word.toLowerCase();
  if (/^(redis|moved|settings?|cases?)$|[^a-z]/.test(lower)) return lower;
  // Only these words have degrees, unlike `request` or `leader`.
  const degree =
    /^(big|bus|fast|heav|high|hot|larg|long|low|nois|old|quick|short|slow|small)[gti]?(er|est)$/;
  return lower
    .replace(degree, (all, stem) => (/i(er|est)$/.test(all) ? `${stem}y` : stem))
    .replace(/(?<=...)ie[sd]$/, 'y')
    .replace(/(?<=..[^su])s$/, '')
    .replace(/(?<=...[cp]t)ion$/, '')
    .replace(/(?<=..([gmnpt]))\1(ing|ed)$|(?<=[aeiouy].*[^e])(ing|ed)$|(?<=...)e$/, '');
}

/** These stems say little about a question's topic, so a rarer word of the question should decide. */
function importanceOf(word) {
  const everywhere = 'data dkv nod cluster key valu';
  const verbs = 'get mak need run support tak work enabl allow happen see keep mean becom';
  const others =
    'possibl way best sur too wher different one much many good before after without only not all other new';
  return `${everywhere} ${verbs} ${others}`.split(' ').includes(word) ? 0.3 : 1;
}

/** One typo, and none in short words, or `lock` would find `clock` and `block`. */
function typosIn(word) {
  return word.length > 5 && !word.startsWith('=') ? 1 : false;
}

/** The reader may still be typing the last word, which the whole text follows. */
function mayBeUnfinished(_, at, words) {
  return at >= words.length - 2;
}

/** Guides come before generated pages, and before those for maintainers. */
function weightOf(address, word) {
  if (address.includes('/start/questions')) return 2;
  if (address.includes('/reference/library')) return 0.15;
  if (word.startsWith('=') && address.includes('/reference/command')) return 1;
  if (
    /\/reference\/(commands|command-line|metrics|permissions|status)\.|#upgrade-(to|from)-/.test(
      address,
    )
  )
    return 0.5;
  if (/\/docs\/(start|building|from-redis|operating|reference)\//.test(address)) return 1;
  return 0.35;
}
