import { execFileSync } from 'node:child_process';
import { describe, it } from 'node:test';
import { missingTool } from '../../tools.ts';
import { missingHosts, runInNamespaces } from '../cut-off/namespaces.ts';
import { COMPOSE_FILE } from './containers.ts';

describe('examples/compose.yml', () => {
  it('is valid', { skip: missingTool('docker-compose') }, () => {
    execFileSync('docker-compose', ['--file', COMPOSE_FILE, 'config', '--quiet']);
  });

  it('serves clients at its published ports, and members inside', {
    skip: missingTool('redis-cli') || missingHosts(),
  }, async () => {
    await runInNamespaces(new URL('./main.js', import.meta.url));
  });
});
