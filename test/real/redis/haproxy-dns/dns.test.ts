import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { missingTool } from '../../../tools.ts';
import { missingHosts, UNSHARE } from '../../cut-off/namespaces.ts';
import { Program } from '../../program.ts';
import type { Scenario } from './main.ts';

const MAIN = fileURLToPath(new URL('./main.js', import.meta.url));

const NAMES: Readonly<Record<Scenario, string>> = {
  'late-names': 'finds nodes whose names appear after its start, and follows a new address',
  'late-route': 'finds the nodes although it started without a route to the DNS server',
  outage: 'keeps its nodes and connections through a DNS outage that outlasts every hold time',
  hosts: 'keeps the addresses of /etc/hosts for ever, and takes a new one from its socket',
  'no-name-server': 'works with /etc/hosts on a machine without a DNS server',
};

describe('HAProxy with examples/haproxy.cfg', {
  skip: missingTool('haproxy') || missingHosts(),
}, () => {
  for (const [scenario, name] of Object.entries(NAMES)) {
    it(name, async () => {
      const program = new Program(['unshare', ...UNSHARE, process.execPath, MAIN, scenario]);
      await program.closed;
      assert.equal(program.code, 0, program.output);
    });
  }
});
