// Writes the reference of the library: every export with its signature and its comment. TypeDoc reads the
// declaration files of the package, because it can't read the sources of TypeScript 7.
//
// A member whose comment says `@internal` or `@deprecated Internal` is left out. A type whose comment says
// `@inline` is spelled out where it is used, which suits those that aren't exported.

import { readFileSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import {
  Application,
  Comment,
  ReflectionKind as Kind,
  makeRecursiveVisitor,
  UnknownType,
} from 'typedoc';
import { checkout } from './checkout.mjs';

/** The folder of the generated pages. The manual's page of the same name gets the list of exports. */
export const LIBRARY = 'docs/reference/library';

const TYPES = join(checkout, 'build', 'bundles', 'types');
/** By the name of its file in src/api: how programs import a module. */
const MODULES = {
  index: 'dkvs',
  client: 'dkvs/client',
  server: 'dkvs/server',
  testing: 'dkvs/testing',
};
/** An export is on the first page of its module that matches the path of its declaration. */
const PAGES = [
  ['index', 'database', 'Database', /^index|values\/|transactions\/|database\.d/],
  ['index', 'collections', 'Maps and collections', /collections\/|typed-map|schema/],
  ['index', 'jobs', 'Jobs and rate limits', /jobs\/(?!handler-errors)|rate-limit/],
  ['index', 'locks', 'Locks and elections', /lock\/|leader-watch/],
  ['index', 'changes', 'Changes and messages', /changes|feed|mirror|messages\//],
  ['index', 'errors', 'Error classes', /errors/],
  ['index', 'types', 'Other types', /./],
  ['client', 'client', 'dkvs/client', /./],
  ['server', 'server', 'dkvs/server', /./],
  ['testing', 'testing', 'dkvs/testing', /./],
].map(([module, name, title, files]) => ({ module, name, title, files }));
const TAGS = {
  '@returns': 'Returns',
  '@throws': 'Throws',
  '@deprecated': '**Deprecated:**',
};
const LINE_MAX = 84;
/** Comments name a page by its path, which also helps in an editor. */
const PAGE_OF_MANUAL = /\bdocs\/[\w/-]+\.md/g;

/**
 * @param {string} scratch a folder for TypeDoc's settings
 * @returns {Promise<{ list: string, pages: { path: string, title: string, text: string }[] }>} the list
 *   of all exports, and the pages to which it links
 */
export async function libraryReference(scratch) {
  const { children: modules } = await readDeclarations(scratch);
  const exports = modules.flatMap(({ name, children }) =>
    children.map((item) => ({ item, page: pageOf(name, item) })),
  );
  exports.sort((a, b) => rankOf(a.item) - rankOf(b.item));
  const places = new Map(exports.map(({ item, page }) => [item, `${page.name}.md#${item.name}`]));
  const on = (page) => exports.filter((one) => one.page === page).map(({ item }) => item);
  const pages = PAGES.map((page) => ({
    path: `${LIBRARY}/${page.name}.md`,
    title: page.title,
    text: paragraphs([
      `# ${page.title}`,
      `Exports of \`${MODULES[page.module]}\`. The [library reference](../library.md) lists all.`,
      ...on(page).map((item) => exportText(item, places)),
      // The compiler spells out this default.
    ]).replaceAll('<ArrayBufferLike>', ''),
  }));
  const list = PAGES.flatMap((page) => [
    `## ${page.title}`,
    on(page)
      .map((item) => `[\`${item.name}\`](library/${places.get(item)})`)
      .join(' '),
  ]);
  return { list: paragraphs(list), pages };
}

async function readDeclarations(scratch) {
  const entryPoints = Object.keys(MODULES).map((name) => join(TYPES, 'api', `${name}.d.ts`));
  const tsconfig = join(scratch, 'declarations.json');
  const compilerOptions = {
    module: 'nodenext',
    strict: true,
    lib: ['es2025', 'esnext.disposable'],
    types: ['node'],
    typeRoots: [join(checkout, 'node_modules', '@types')],
  };
  writeFileSync(tsconfig, JSON.stringify({ compilerOptions, files: entryPoints }));
  const typedoc = await Application.bootstrap({
    // TypeDoc takes them as patterns.
    entryPoints: entryPoints.map((path) => path.replace(/[[\]{}()*?]/g, '\\$&')),
    tsconfig,
    readme: 'none',
    disableGit: true,
    sourceLinkTemplate: '{path}',
    displayBasePath: join(TYPES, 'api'),
    skipErrorChecking: true,
    excludeExternals: true,
    excludeInternal: true,
    excludeProtected: true,
    sort: ['source-order'],
    logLevel: 'Error',
  });
  const project = await typedoc.convert();
  if (project === undefined) throw new Error("TypeDoc can't read the declarations (see above)");
  for (const member of project.getReflectionsByKind(Kind.SomeMember)) {
    if (isInternal(member)) project.removeReflection(member);
    // TypeDoc would print the methods in a type such as `{ getTime(): number }` as `any`.
    else if (member.signatures && member.parent.kindOf(Kind.TypeLiteral)) {
      const [{ parameters = [], type }] = member.signatures;
      const list = parameters.map((one) => `${one.name}: ${one.type}`).join(', ');
      member.type = new UnknownType(`(${list}) => ${type}`);
    }
  }
  return project;
}

function isInternal(member) {
  const { comment } = member.signatures?.[0] ?? member.getSignature ?? member;
  const reason = Comment.combineDisplayParts(comment?.getTag('@deprecated')?.content);
  return reason.startsWith('Internal') || member.name === '[hasInstance]';
}

function pageOf(module, item) {
  const file = item.sources[0].fileName;
  return PAGES.find((page) => page.module === module && page.files.test(file));
}

/** Functions come first, then the objects with the most methods, and at last what another module has too. */
function rankOf(item) {
  if (item.kindOf(Kind.Function)) return -1000;
  if (item.kindOf(Kind.Reference)) return 1;
  return -(item.children ?? []).filter((member) => member.kindOf(Kind.Method)).length;
}

function exportText(item, places) {
  const heading = `## ${item.name}`;
  if (item.kindOf(Kind.Reference)) {
    const target = item.getTargetReflectionDeep();
    const link = `[\`${target.name}\`](${places.get(target)})`;
    return paragraphs([heading, `The same as ${link} of \`${MODULES[target.parent.name]}\`.`]);
  }
  if (item.kindOf(Kind.Function)) {
    return paragraphs([heading, callsText(item, `function ${item.name}`, places)]);
  }
  const membersOf = (kind) => (item.children ?? []).filter((member) => member.kindOf(kind));
  const fields = membersOf(Kind.Property | Kind.Accessor).map((field) => fieldRow(field, places));
  const constructors = membersOf(Kind.Constructor).filter(({ inheritedFrom }) => !inheritedFrom);
  return paragraphs([
    heading,
    code(declarationOf(item)),
    commentText(item.comment),
    linksTo([item.type, ...(item.extendedTypes ?? [])], places),
    ...constructors.map((one) => callsText(one, `new ${item.name}`, places)),
    fields.length > 0 && table(['property', 'type', 'meaning'], fields),
    ...membersOf(Kind.Method).flatMap((method) => {
      const name = method.name.replace('[', '[Symbol.');
      const path = name.startsWith('[') ? name : `.${name}`;
      return [`### ${item.name}${path}`, callsText(method, name, places)];
    }),
  ]);
}

function declarationOf(item) {
  const name = item.name + typeParametersOf(item);
  if (item.kindOf(Kind.Variable)) return `const ${name}: ${item.type}`;
  if (item.kindOf(Kind.TypeAlias)) {
    const line = `type ${name} = ${item.type ?? '{ … }'}`;
    if (line.length <= LINE_MAX || item.type?.type !== 'union') return line;
    return [`type ${name} =`, ...item.type.types].join('\n  | ');
  }
  const parents =
    item.extendedTypes === undefined ? '' : ` extends ${item.extendedTypes.join(', ')}`;
  return `${item.kindOf(Kind.Class) ? 'class' : 'interface'} ${name}${parents}`;
}

function typeParametersOf({ typeParameters = [] }) {
  const each = typeParameters.map(({ name, type, default: fallback }) =>
    [name, type && `extends ${type}`, fallback && `= ${fallback}`].filter(Boolean).join(' '),
  );
  return each.length === 0 ? '' : `<${each.join(', ')}>`;
}

function fieldRow(field, places) {
  const { type, comment } = field.getSignature ?? field;
  const text = commentText(comment).replace(/```ts\n([^`]*)\n```/g, '`$1`');
  const name = `\`${field.name}${field.flags.isOptional ? '?' : ''}\``;
  const place = places.get(type.reflection);
  return [name, place === undefined ? `\`${type}\`` : `[\`${type}\`](${place})`, text];
}

/** A function or method. Overloads with the same comment share it. */
function callsText({ signatures }, name, places) {
  const byComment = new Map();
  for (const signature of signatures) {
    const { comment, parameters = [], typeParameters = [] } = signature;
    const explained = [...typeParameters, ...parameters].filter((one) => one.comment);
    const text = commentText(comment, explained);
    byComment.set(text, [...(byComment.get(text) ?? []), signature]);
  }
  const typesIn = (signature) => [
    ...(signature.parameters ?? []).map(({ type }) => type),
    signature.kindOf(Kind.ConstructorSignature) ? undefined : signature.type,
  ];
  return paragraphs(
    [...byComment].flatMap(([text, overloads]) => [
      code(overloads.map((signature) => signatureOf(name, signature)).join('\n')),
      text,
      linksTo(overloads.flatMap(typesIn), places),
    ]),
  );
}

function signatureOf(name, signature) {
  const parameters = (signature.parameters ?? []).map(({ flags, name, type }) => {
    const shown = name === '__namedParameters' ? 'options' : name;
    return `${flags.isRest ? '...' : ''}${shown}${flags.isOptional ? '?' : ''}: ${type}`;
  });
  const start = `${name}${typeParametersOf(signature)}(`;
  const end = name.startsWith('new ') ? ')' : `): ${signature.type}`;
  const line = start + parameters.join(', ') + end;
  if (line.length <= LINE_MAX || parameters.length === 0) return line;
  return `${start}\n${parameters.map((one) => `  ${one},\n`).join('')}${end}`;
}

function commentText(comment, parameters = []) {
  const textOf = (parts) =>
    Comment.combineDisplayParts(parts).trim().replace(PAGE_OF_MANUAL, linkToPage);
  const notes = [
    ...parameters.map((one) => `\`${one.name}\`: ${textOf(one.comment.summary)}`),
    ...(comment?.blockTags ?? []).map(
      ({ tag, content }) => `${TAGS[tag] ?? tag} ${textOf(content)}`,
    ),
  ];
  // The comments indent their examples. Fenced ones get colours.
  const summary = textOf(comment?.summary).replace(/(?<=\n\n)( {4}.*(\n+(?= {4}))?)+/g, (example) =>
    code(example.replace(/^ {4}/gm, '')),
  );
  return paragraphs([summary, notes.map((note) => `- ${note.replace(/\s+/g, ' ')}`).join('\n')]);
}

function linkToPage(path) {
  const [, title] = /^# (.*)/.exec(readFileSync(join(checkout, path), 'utf8'));
  return `[${title}](${posix.relative(LIBRARY, path)})`;
}

/** Links to the exports that these types mention, because a block of code can't have links. */
function linksTo(types, places) {
  const found = new Set();
  const visitor = makeRecursiveVisitor({
    reference: ({ reflection }) => found.add(reflection),
    reflection: ({ declaration }) => {
      const calls = declaration.signatures ?? [];
      const parts = [...(declaration.children ?? []), ...calls];
      for (const part of [...parts, ...calls.flatMap((call) => call.parameters ?? [])]) {
        part.type?.visit(visitor);
      }
    },
  });
  for (const type of types) type?.visit(visitor);
  const links = [...found]
    .filter((item) => places.has(item))
    .map((item) => `[\`${item.name}\`](${places.get(item)})`);
  return links.length > 0 && `See ${links.join(', ')}.`;
}

const code = (text) => `\`\`\`ts\n${text}\n\`\`\``;
const paragraphs = (texts) => texts.filter(Boolean).join('\n\n');

function table(head, rows) {
  const cell = (text) => text.replace(/\s+/g, ' ').replaceAll('|', '\\|');
  const lines = [head, head.map(() => '---'), ...rows];
  return lines.map((cells) => `| ${cells.map(cell).join(' | ')} |`).join('\n');
}
