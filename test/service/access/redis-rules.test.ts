import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import type { SimClient } from '../../replica/world.ts';
import { clientAfter, started } from '../sentinel/cluster.ts';

const ask = (client: SimClient, line: string) => client.ask(...line.split(' '));

function withUser(rules: string) {
  const { world, leader } = started(1, (world) => {
    world.follower = 'redirect';
  });
  const admin = world.client(leader);
  assert.equal(ask(admin, `ACL SETUSER u on nopass +@all ${rules}`), '+OK');
  return { admin, user: clientAfter(world, leader, 'AUTH u x') };
}

const GET_BITS = "EVAL return(redis.call('BITFIELD','k','GET','u8',0)) 0";

describe("Redis's rules of permissions", { skip: slow }, () => {
  it('+select|1 allows one database, by every way that leads there', () => {
    const { admin, user } = withUser('~* -select +SELECT|1');
    const ways = [
      'INDB # GET k',
      'COPY k c DB #',
      'MOVE k #',
      "EVAL redis.call('SELECT',#) 0",
      'TRANSACTION 2 SELECT #',
      'SELECT #',
    ];
    for (const way of ways) {
      assert.match(ask(user, way.replace('#', '2')), /no permissions/, way);
      assert.doesNotMatch(ask(user, way.replace('#', '1')), /^-/, way);
    }
    assert.equal(ask(user, 'SET k 1'), '+OK');
    assert.match(ask(admin, 'ACL LIST'), /-select \+select\|1/);
    for (const rule of ['-select', '-@connection']) {
      ask(admin, `ACL SETUSER u +select|1 ${rule}`);
      assert.match(ask(user, 'GET k'), /^-NOPERM/, rule);
    }
    for (const rule of ['-select|1', '+select|16', '+select|01', '+select|', '+select|1|2'])
      assert.match(ask(admin, `ACL SETUSER u ${rule}`), /Databases can only be allowed/);
  });

  it('BITFIELD needs the permission to write only if it writes', () => {
    const { user } = withUser('%R~*');
    for (const line of ['BITFIELD k GET u8 0', 'BITFIELD k OVERFLOW SAT GET u8 0', GET_BITS])
      assert.equal(ask(user, line), '[:0]');
    for (const word of ['SET', 'incrby'])
      assert.match(ask(user, `BITFIELD k GET u8 0 ${word} u8 0 1`), /^-NOPERM/);
  });

  it('selectors are refused by name', () => {
    const { admin } = withUser('~*');
    for (const rules of [['(+get ~a)'], ['(+get', '+set)']])
      assert.match(admin.ask('ACL', 'SETUSER', 'u', ...rules), /DKVS has no selectors/);
  });

  it('COMMAND marks the commands whose keys have no fixed places', () => {
    const { admin } = withUser('~*');
    const isMarked = (name: string) => admin.ask('COMMAND', 'INFO', name).includes('movablekeys');
    const names =
      'zunionstore zinter zdiff sintercard lmpop bzmpop sort sort_ro eval evalsha_ro xread xreadgroup georadius msetex';
    for (const name of names.split(' ')) assert.ok(isMarked(name), name);
    for (const name of ['get', 'mset', 'blpop', 'georadius_ro']) assert.ok(!isMarked(name), name);
  });
});
