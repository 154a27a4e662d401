import type { Edition } from './edition.ts';
import { addBase } from './library/base.ts';
import { bitLibrary } from './library/bit.ts';
import { jsonLibraries } from './library/json.ts';
import { mathLibraries } from './library/math.ts';
import { messagePackLibrary } from './library/message-pack.ts';
import { nativeFunction } from './library/native-call.ts';
import { stringLibraries } from './library/string.ts';
import { structLibrary } from './library/struct.ts';
import { tableLibraries } from './library/table.ts';
import type { Environment } from './runtime/machine.ts';
import { LuaTable } from './runtime/table.ts';
import type { LuaValue } from './runtime/values.ts';

const undefinedGlobal = (edition: Edition): LuaValue =>
  nativeFunction('__index', ({ machine, args: [, key] }) => {
    // JavaScript converts a function to its source code, which differs between builds.
    const name = edition > 2 && typeof key === 'function' ? 'function' : String(key);
    throw machine.error(`Script attempted to access nonexistent global variable '${name}'`);
  });

/** Creates the global variables, which any number of runs can share: the libraries and `extra`. As in
 *  Redis, scripts can neither change globals nor read undefined ones. */
export function createEnvironment(
  extra: Readonly<Record<string, LuaValue>>,
  edition: Edition,
): Environment {
  const globals = new LuaTable();
  addBase(globals, edition);
  globals.set('_G', globals);
  globals.set('bit', bitLibrary);
  globals.set('cjson', jsonLibraries[edition]);
  globals.set('math', mathLibraries[edition]);
  globals.set('string', stringLibraries[edition]);
  globals.set('table', tableLibraries[edition]);
  if (edition > 1) {
    globals.set('cmsgpack', messagePackLibrary);
    globals.set('struct', structLibrary);
  }
  for (const [name, value] of Object.entries(extra)) globals.set(name, value);
  globals.metatable = LuaTable.of({ __index: undefinedGlobal(edition) });
  globals.metatable.isReadonly = true;
  globals.isReadonly = true;
  // The metatable of strings, which lets scripts call string functions as methods, as in `text:len()`.
  const stringMetatable = LuaTable.of({ __index: stringLibraries[edition] });
  stringMetatable.isReadonly = true;
  return { globals, stringMetatable };
}
