import { type Command, type CommandField, fieldsOf } from '../../kv/commands/definitions.ts';

/** The operations that stand for commands with different effects: the field that tells them apart, and
 *  the names by its value. */
const VARIANTS: Partial<Record<Command['kind'], readonly [field: string, ...names: string[]]>> = {
  hset: ['returnsCount', 'HMSET', 'HSET'],
  lpush: ['atEnd', 'LPUSH', 'RPUSH'],
  lpop: ['atEnd', 'LPOP', 'RPOP'],
  blpop: ['atEnd', 'BLPOP', 'BRPOP'],
  zpopmin: ['isMax', 'ZPOPMIN', 'ZPOPMAX'],
  bzpopmin: ['atEnd', 'BZPOPMIN', 'BZPOPMAX'],
  zremrangebyscore: ['by', 'ZREMRANGEBYRANK', 'ZREMRANGEBYSCORE', 'ZREMRANGEBYLEX'],
  zunionstore: ['operation', 'ZUNIONSTORE', 'ZINTERSTORE', 'ZDIFFSTORE'],
};

/** The name of a command in the log, as people know it. */
export function commandName(command: Command): string {
  const [field, ...names] = VARIANTS[command.kind] ?? [];
  const value = field && fieldsOf(command).find(({ name }) => name === field)?.value;
  return names[Number(value)] ?? command.kind.toUpperCase().replace('|', ' ');
}

/** The fields that say more than the name. Flags that are off are left out. */
export function shownFields(command: Command): readonly CommandField[] {
  return fieldsOf(command).filter(
    ({ name, value }) => value !== false && name !== VARIANTS[command.kind]?.[0],
  );
}
