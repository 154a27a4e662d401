// esbuild turns the constants of a module that is loaded on demand into variables, which the module's
// initializer assigns. V8 can't fold a variable into compiled code: it loads and checks it at each use, and
// divides where it could shift. This step makes the numeric ones constants again.

/** The variables of one module, and its initializer. */
const MODULE = /^var ([\w$, ]+);\n(var init_[\w$]+ = __esm\(\{\n[\s\S]*?\n\}\);)$/gm;
const NAME = /\b[A-Z][A-Z\d_]*\b/g;
/** An assignment of arithmetic on numbers and names in capitals. */
const ASSIGNMENT = /^ {4}([A-Z][A-Z\d_]*) = ((?:\de|[A-Z\d_ .+\-*/<>|&~()])+);$/gm;

/**
 * Declares each numeric constant before the initializer of its module. All other code stays on its line, so
 * the source map still fits.
 * @param {string} bundle
 */
export function withConstants(bundle) {
  const known = new Set();
  return bundle.replace(MODULE, (_module, names, initializer) => {
    const variables = new Set(names.split(', '));
    const declarations = [];
    const rest = initializer.replace(ASSIGNMENT, (line, name, value) => {
      const isConstant = (value.match(NAME) ?? []).every((used) => known.has(used));
      if (!isConstant || !variables.delete(name)) return line;
      known.add(name);
      declarations.push(`const ${name} = ${value};`);
      return '';
    });
    if (variables.size > 0) declarations.push(`var ${[...variables].join(', ')};`);
    return `${declarations.join(' ')}\n${rest}`;
  });
}
