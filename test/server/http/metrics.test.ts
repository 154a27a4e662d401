import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { describe, it } from 'node:test';
import { NodeStatus } from '../../../src/client/nodes/node-status.ts';
import { metrics, metricsText } from '../../../src/server/http/metrics.ts';
import { missingTool } from '../../tools.ts';
import { leads, STATUS, TestSite } from './visitor.ts';

describe('/metrics', () => {
  it('is the state of the node in the text format of Prometheus', async () => {
    const site = await TestSite.open(leads);
    const { headers, text } = await site.ask('/metrics');
    await site.close();
    assert.equal(headers['content-type'], 'text/plain; version=0.0.4; charset=utf-8');
    const lines = text.split('\n');
    for (const line of [
      '# TYPE dkvs_is_leader gauge',
      'dkvs_is_leader{node="n1"} 1',
      'dkvs_committed_index{node="n1"} 9',
      'dkvs_follower_lag_entries{node="n1",member="n2"} 3',
      'dkvs_follower_up{node="n1",member="n2"} 0',
      '# TYPE dkvs_fsyncs_total counter',
      'dkvs_fsyncs_total{node="n1"} 12',
      'dkvs_fsync_seconds_total{node="n1"} 0.006',
    ]) {
      assert.ok(lines.includes(line), `${line}\nis missing in\n${text}`);
    }
    assert.doesNotMatch(text, /expired_keys/, 'unknown values are left out');
  });

  it('quotes the values of labels', () => {
    const status = new NodeStatus({ ...STATUS, clusterId: 'a"b\\c\nd' });
    const text = metricsText([{ name: 'n1', status, info: new Map() }]);
    assert.match(text, /cluster="a\\"b\\\\c\\nd"/);
  });

  it('has the errors by code, and the usual codes from the start', () => {
    const info = new Map([
      ['total_error_replies', '7'],
      ['errorstat_NOSCRIPT', 'count=7'],
    ]);
    const text = metricsText([{ name: 'n1', status: new NodeStatus(STATUS), info }]);
    assert.match(text, /^dkvs_errors_total{node="n1",code="NOSCRIPT"} 7$/m);
    assert.match(text, /^dkvs_errors_total{node="n1",code="NOPERM"} 0$/m);
  });

  it('names only counters _total', () => {
    for (const { name, type } of metrics)
      assert.equal(name.endsWith('_total'), type === 'counter', name);
  });

  it('has no complaints from promtool', { skip: missingTool('promtool') }, () => {
    const status = new NodeStatus({ ...STATUS, latency: { p50Ms: 1, p99Ms: 2 } });
    const fields = [
      'raft_campaigns',
      'raft_elections_won',
      'raft_leaders_seen',
      'loading',
      'fsyncs',
    ];
    const info = new Map(fields.map((name) => [name, '1']));
    const input = metricsText([{ name: 'n1', status, info }]);
    const { stderr, stdout } = spawnSync('promtool', ['check', 'metrics'], {
      input,
      encoding: 'utf8',
    });
    assert.equal(stdout + stderr, '');
  });
});
