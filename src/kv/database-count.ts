import { DATABASES } from '../base/limits.ts';
import type { ChangedSettings } from './redis-settings.ts';

/*
 * A cluster has one database or sixteen. Older builds refuse SELECT, and programs that ignore the error
 * have their keys in database 0. They would lose sight of them if SELECT began to work. So only a new
 * cluster starts with sixteen; any other gets them by CONFIG SET.
 */

export const DATABASES_SETTING = 'databases';

export const databaseCountOf = (settings: ChangedSettings): number =>
  settings.get(DATABASES_SETTING) === String(DATABASES) ? DATABASES : 1;

export const withAllDatabases = (settings: ChangedSettings): ChangedSettings =>
  new Map(settings).set(DATABASES_SETTING, String(DATABASES));
