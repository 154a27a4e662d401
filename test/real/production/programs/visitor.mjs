// Opens a new connection for each write, until its input ends. Prints each outcome and its time.
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const { hostname, port, username, password } = new URL(process.env.REDIS_URL);

async function visit(n) {
  const beganMs = performance.now();
  const socket = connect(Number(port), hostname);
  socket.write(`AUTH ${username} ${password}\r\nRPUSH visits ${n}\r\nQUIT\r\n`);
  const outcome = await text(socket).then(
    (replies) => (/^:\d+\r$/m.test(replies) ? 'served' : 'closed'),
    ({ code }) => (code === 'ECONNREFUSED' ? 'refused' : 'closed'),
  );
  console.log(outcome, n, Math.round(performance.now() - beganMs));
}

let count = 0;
process.stdin.resume();
await Promise.all(
  Array.from({ length: 3 }, async () => {
    while (!process.stdin.readableEnded) await Promise.all([visit(count++), sleep(50)]);
  }),
);
