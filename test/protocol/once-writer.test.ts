import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ByteWriter, byteString, bytesOf } from '../../src/base/bytes/bytes.ts';
import { parseDigits } from '../../src/base/numbers/digits.ts';
import { ONCE_BYTES_MAX, oncePrefix, writeOnce } from '../../src/protocol/resp/once-writer.ts';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';

const ID = '0123456789abcdef'.repeat(2);
/** The lowest and the highest number of each length. */
const NUMBERS = [
  ...Array.from({ length: 16 }, (_, i) => [10 ** i - 1, 10 ** i]).flat(),
  Number.MAX_SAFE_INTEGER,
];
const WRAPPERS = [[], ['INDB', '15?'], ['AS', 'INDB'], ['INDB', '1', 'AS', 'a\r\nlonger name']];
const COMMANDS = [[], ['SET', 'AS', ''], ['SET', 'k', 'v\r\n'.repeat(400), 'EX', '1'], ['ASKING']];

const resp = (words: readonly string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;

describe('a command in a session', () => {
  it('has the same bytes as its words in plain RESP', () => {
    let addedMax = 0;
    for (const wrapper of WRAPPERS) {
      for (const words of COMMANDS) {
        const command = encodeRequest([...wrapper, ...words]);
        for (const sequence of NUMBERS.slice(1)) {
          const out = new ByteWriter(1).rawText('before');
          writeOnce(out, command, oncePrefix(ID), sequence, sequence - 1);
          const once = ['ONCE', ID, `${sequence}`, 'ACK', `${sequence - 1}`];
          const expected = resp([...wrapper, ...once, ...words]);
          assert.equal(byteString(out.view()), `before${expected}`);
          addedMax = Math.max(addedMax, expected.length - command.length);
        }
      }
    }
    assert.equal(addedMax, ONCE_BYTES_MAX);
  });

  it('has numbers that are safe integers in their shortest form', () => {
    for (const value of NUMBERS) assert.equal(parseDigits(bytesOf(`${value}`)), value);
    const tooLarge = ['9007199254740992', '9007199254740993', '9'.repeat(400)];
    for (const wrong of ['', '00', '01', '-1', '+1', '1 ', '1.0', '1e3', '/', ':', ...tooLarge])
      assert.equal(parseDigits(bytesOf(wrong)), null, wrong);
  });
});
