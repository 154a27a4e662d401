import type { Edition } from '../edition.ts';
import { FUNCTION_BYTES, HEAP, TABLE_BYTES, TABLE_ENTRY_BYTES } from '../limits.ts';
import type { Machine } from '../runtime/machine.ts';
import type { LuaTable } from '../runtime/table.ts';
import { LightUserdata } from '../runtime/values.ts';
import { JsonDecoder } from './json-decoder.ts';
import { JsonEncoder } from './json-encoder.ts';
import { type JsonSettings, jsonSettingFunctions, newJsonSettings } from './json-settings.ts';
import { library, type Native, type NativeCall, nativeFunction } from './native-call.ts';

/** The value `cjson.null`, which stands for JSON's null. Unlike nil, it can be stored in a table. */
const jsonNull = new LightUserdata('userdata: (nil)');

function expectOne(call: NativeCall): void {
  if (call.args.length !== 1) throw call.badArgument(1, 'expected 1 argument');
}

type SettingsOf = (call: NativeCall) => JsonSettings;

const converters = (settingsOf: SettingsOf): Readonly<Record<string, Native>> => ({
  decode: (call) => {
    expectOne(call);
    const text = call.string(1);
    return [new JsonDecoder(call.machine, text, jsonNull, settingsOf(call)).decode()];
  },
  encode: (call) => {
    expectOne(call);
    return [new JsonEncoder(call.machine, jsonNull, settingsOf(call)).encode(call.args[0])];
  },
});

const firstSettings = newJsonSettings(1);
const defaultSettings = newJsonSettings();

/** Each run has its own settings. Unlike in Redis, a script can't change those of the next script. */
const settingsOfRuns = new WeakMap<Machine, JsonSettings>();

function settingsOfRun({ machine }: NativeCall): JsonSettings {
  let settings = settingsOfRuns.get(machine);
  if (settings === undefined) {
    settings = newJsonSettings();
    settingsOfRuns.set(machine, settings);
  }
  return settings;
}

/** Creates all functions of `cjson` for one set of settings. */
const functionsFor = (settingsOf: SettingsOf): Readonly<Record<string, Native>> => ({
  ...converters(settingsOf),
  ...jsonSettingFunctions(settingsOf),
  new: ({ machine }) => {
    const settings = newJsonSettings();
    const functions = Object.entries(functionsFor(() => settings));
    machine.allocate(TABLE_BYTES + functions.length * (TABLE_ENTRY_BYTES + FUNCTION_BYTES));
    const table = machine.newTable();
    for (const [name, value] of Object.entries(constants)) machine.put(table, name, value);
    for (const [name, run] of functions) {
      machine.put(
        table,
        name,
        machine.newFunction(nativeFunction(name, run), HEAP.libraryFunction),
      );
    }
    return [table];
  },
});

const constants = { _NAME: 'cjson', _VERSION: '2.1.0', null: jsonNull };

const laterLibrary = library(
  {
    ...functionsFor(settingsOfRun),
    // These only read the settings, so the run needs no copy of its own.
    ...converters(({ machine }) => settingsOfRuns.get(machine) ?? defaultSettings),
  },
  constants,
);

export const jsonLibraries: Readonly<Record<Edition, LuaTable>> = {
  1: library(
    {
      ...converters(() => firstSettings),
      // This option has no effect, because the encoder has no reusable buffer. It only returns its
      // argument.
      encode_keep_buffer: ({ args }) => [args[0] ?? true],
    },
    { null: jsonNull },
  ),
  2: laterLibrary,
  3: laterLibrary,
};
