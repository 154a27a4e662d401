import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OK } from '../../../src/base/replies/reply.ts';
import { Request } from '../../../src/service/requests/request.ts';
import { World } from '../../replica/world.ts';

test('a broken invariant of one connection closes it, and the node serves the others', (t) => {
  const world = new World(1, 1);
  world.startAll();
  const node = world.elect();
  const [victim, other] = [world.client(node), world.client(node)];
  assert.equal(other.ask('INCR', 'n'), ':1');
  const { finish } = Request.prototype;
  const bug = t.mock.method(Request.prototype, 'finish', function (this: Request) {
    finish.call(this, OK);
    this.answer(OK);
  });
  assert.equal(victim.ask('INCR', 'n'), '(closed)');
  bug.mock.restore();
  assert.equal(other.ask('INCR', 'n'), ':3');
  const errors = node.logs.filter(({ level }) => level === 'error');
  assert.deepEqual(
    errors.map(({ event, fields }) => [event, fields['invariant']]),
    [['connection-bug', 'a request was answered twice']],
  );
});
