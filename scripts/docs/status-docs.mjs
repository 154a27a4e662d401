// Generates the fields in docs/reference/status.md from the types of STATUS and their comments: `npm run docs`.

import { code, fieldsOf, paragraphs, prose, source, table } from './generated-parts.mjs';

const FILES = ['protocol/status.ts', 'protocol/cluster-time.ts', 'protocol/late-commits.ts'];

/** @param {string} text the source of the types @returns {string} a table for STATUS, and one for each type of object in it */
export function statusDocs(text = FILES.map(source).join('\n')) {
  const allFieldsOf = (type) => {
    const bases = new RegExp(`interface ${type} extends ([\\w, ]+) {`).exec(text)?.[1].split(', ');
    return [...fieldsOf(text, type), ...(bases ?? []).flatMap(allFieldsOf)];
  };
  /** The heading of each type's table: the first field that has this type. */
  const headings = new Map();
  const sections = (heading, fields) => {
    const objects = [];
    const rows = fields.map(({ name, type, comment }) => {
      if (comment === '') throw new Error(`the field ${name} of STATUS needs a comment`);
      const [item] = /\w+/.exec(type.replace('readonly ', ''));
      const isObject = fieldsOf(text, item) !== null;
      if (isObject && !headings.has(item)) {
        headings.set(item, name);
        objects.push(...sections(`### ${name}`, allFieldsOf(item)));
      }
      const shown = isObject
        ? `[object](#${headings.get(item).toLowerCase()})`
        : valueType(type, item);
      return [
        code(name),
        shown + (type.endsWith('[]') ? ' list' : '') + (type.endsWith('| null') ? ' or null' : ''),
        prose(comment),
      ];
    });
    return [heading, table(['field', 'type', 'meaning'], rows), ...objects];
  };
  const sorted = allFieldsOf('Status').sort((a, b) => a.name.localeCompare(b.name, 'en'));
  return paragraphs(sections('', sorted));
}

/** The type in JSON's words, or the possible strings. */
function valueType(type, item) {
  const values = type.match(/(?<=')\w+(?=')/g);
  if (values !== null) return values.map(code).join(', ');
  if (item === 'Sentence') return 'message';
  return ['number', 'boolean'].includes(item) ? item : 'string';
}
