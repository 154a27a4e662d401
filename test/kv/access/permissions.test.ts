import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { Permissions } from '../../../src/kv/access/permissions.ts';
import { permissionRefusal } from '../../../src/kv/access/refusal.ts';
import { rulesOf } from '../../../src/kv/access/rules.ts';
import { NEW_USER, type User } from '../../../src/kv/access/user.ts';
import { applyRules } from '../../../src/kv/access/users.ts';
import { type CommandSpec, resolveCommand } from '../../../src/protocol/commands/command-table.ts';

function userWith(rules: string): User {
  const user = applyRules(NEW_USER, rules.split(' '));
  assert.ok(!('kind' in user), JSON.stringify(user));
  return user;
}

const errorOf = (rules: string): string => {
  const result = applyRules(NEW_USER, rules.split(' '));
  return 'kind' in result ? result.text : 'no error';
};

/** The first word after NOPERM that tells commands, keys and channels apart; empty: allowed. */
function refused(rules: string, line: string): string {
  const args = line.split(' ').map(bytesOf);
  const spec = resolveCommand(args);
  assert.ok(!('kind' in spec), line);
  const refusal = permissionRefusal(
    'ann',
    new Permissions(userWith(rules), FEATURE_LEVEL),
    spec,
    args,
  );
  return refusal === null ? '' : /run|key|channel/.exec(refusal.text)![0];
}

describe('A command that runs another one', () => {
  test('needs no right of its own', () => {
    const rules = '~app:* +get';
    for (const wrapper of ['READS INDEX', 'ONCE OPEN 1', 'EXPLAIN']) {
      assert.equal(refused(rules, `${wrapper} GET app:1`), '', wrapper);
    }
    assert.equal(refused(rules, 'GET other'), 'key');
  });
});

describe('Rules', () => {
  test('make a user that ACL LIST describes with them', () => {
    const cases: readonly (readonly [string, string])[] = [
      ['on nopass', 'on nopass resetchannels -@all'],
      ['ON allkeys allchannels +@all', 'on ~* resetchannels &* +@all'],
      ['~a ~b %R~c %W~c %W~d', 'off ~a ~b ~c %W~d resetchannels -@all'],
      ['%RW~a %r~b', 'off ~a %R~b resetchannels -@all'],
      ['+@read -GET +get', 'off resetchannels -@all +@read +get'],
      ['+config|get +config -@all +set', 'off resetchannels -@all +set'],
      ['+config|get +config', 'off resetchannels -@all +config'],
      ['#s$1$2 #s$1$2 #s$3 !s$1$2', 'off #s$3 resetchannels -@all'],
      ['#s$1 nopass', 'off nopass resetchannels -@all'],
      ['nopass #s$1', 'off #s$1 resetchannels -@all'],
      ['on ~a &b +get reset', 'off resetchannels -@all'],
    ];
    for (const [rules, described] of cases) {
      const user = userWith(rules);
      assert.equal(rulesOf(user).join(' '), described, rules);
      assert.deepEqual(userWith(described), user, 'described and parsed again');
    }
  });

  test('that are wrong have the errors of Redis, without passwords', () => {
    const start = 'ERR Error in ACL SETUSER modifier ';
    assert.equal(errorOf('on bogus'), `${start}'bogus': Syntax error`);
    assert.equal(errorOf('%X~a'), `${start}'%X~a': Syntax error`);
    assert.match(
      errorOf('allkeys ~x'),
      /'~x': Adding a pattern after the \* pattern .*'resetkeys'/,
    );
    assert.match(errorOf('&* &x'), /'resetchannels' to start with an empty list of channels/);
    assert.match(errorOf('+'), /Unknown command or category name in ACL/);
    for (const rule of ['>', '<', '#', '!']) {
      assert.doesNotMatch(errorOf(`${rule}hunter2`), /hunter2|no error/, rule);
    }
  });
});

describe('Permissions', () => {
  test('to commands follow the last rule that fits', () => {
    const cases: readonly (readonly [string, string, string])[] = [
      ['+@all allkeys', 'GET k', ''],
      ['+@all -get allkeys', 'GET k', 'run'],
      ['+get -@read allkeys', 'GET k', 'run'],
      ['-@read +get allkeys', 'GET k', ''],
      ['+config|get', 'CONFIG GET save', ''],
      ['+config|get', 'CONFIG SET maxmemory 1', 'run'],
      ['+config -config|set', 'CONFIG SET maxmemory 1', 'run'],
      ['+@admin', 'CONFIG SET maxmemory 1', ''],
      ['+@transaction', 'MULTI', ''],
    ];
    for (const [rules, line, expected] of cases) {
      assert.equal(refused(rules, line), expected, `${rules}: ${line}`);
    }
  });

  test('to the categories of Redis depend on the feature level', () => {
    const infoOf = (line: string) => resolveCommand(line.split(' ').map(bytesOf)) as CommandSpec;
    const lines = ['INFO', 'READONLY', 'COMMAND COUNT', 'WAIT 1 0', 'KEYS *', 'PING'];
    const allowed = (rules: string, level: number) => {
      const permissions = new Permissions(userWith(rules), level);
      return lines.filter((line) => permissions.mayRun(infoOf(line))).join();
    };
    assert.equal(allowed('+@connection', 6), 'PING');
    assert.equal(allowed('+@connection', 7), 'READONLY,COMMAND COUNT,WAIT 1 0,PING');
    assert.equal(allowed('+@dangerous', 6), 'KEYS *');
    assert.equal(allowed('+@dangerous', 7), 'INFO,KEYS *');
    const raised = new Permissions(userWith('+@dangerous'), 6);
    assert.equal(raised.mayRun(infoOf('INFO')), false);
    raised.raiseFeatureLevel(7);
    assert.equal(raised.mayRun(infoOf('INFO')), true);
  });

  test('to keys depend on what a command reads, changes or reveals', () => {
    const rules = '+@all ~a:* %R~r:* %W~w:*';
    const allowed =
      'GET a:1/SET a:1 v GET/GET r:1/SET w:1 v/DEL w:1 a:1/EXISTS w:1/COPY r:1 w:1/MSET a:1 v w:2 v/' +
      'RENAME a:1 w:1/EVAL x 1 a:1 z/KEYS */SCAN 0/GETREV r:1/WATCH w:1/' +
      'TRANSACTION IFREV a:1 5 3 SET w:1 z 2 GET r:1';
    const forbidden =
      'GET z/GET w:1/SET r:1 v/SET w:1 v GET/SET w:1 v IFEQ x/GETSET w:1 v/INCR w:1/COPY w:1 a:1/' +
      'MSET a:1 v z v/MGET a:1 r:1 z/RENAME r:1 a:1/RENAME a:1 r:1/EVAL x 1 r:1/FLUSHALL/RANDOMKEY/' +
      'DBSIZE/BACKUP BEGIN/DELIFEQ w:1 v/TRANSACTION 3 SET a:1 v 2 GET w:1/TRANSACTION IFREV z 5';
    for (const line of allowed.split('/')) assert.equal(refused(rules, line), '', line);
    for (const line of forbidden.split('/')) assert.equal(refused(rules, line), 'key', line);
  });

  test('to channels', () => {
    const rules = '+@all &news.* &x';
    for (const line of ['SUBSCRIBE news.a x', 'PSUBSCRIBE news.*', 'PUBLISH x z', 'SPUBLISH x z']) {
      assert.equal(refused(rules, line), '', line);
    }
    for (const line of ['SUBSCRIBE news.a z', 'PSUBSCRIBE news.a', 'PUBLISH z x', 'SSUBSCRIBE z']) {
      assert.equal(refused(rules, line), 'channel', line);
    }
    assert.equal(refused('+@all &*', 'PSUBSCRIBE any*'), '');
  });
});
