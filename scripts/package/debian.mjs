// Turns the files of the npm package into a Debian package. The scripts that dpkg runs are in debian/.
// They start nothing, restart nothing, and delete no data: test/real/production/package.test.ts.

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { ar, tar } from './archives.mjs';

/** @typedef {import('./archives.mjs').Entry} Entry */

const PROGRAM = 'bin/dkvs.mjs';
/** The project has no mail address, but the format needs one. */
const MAINTAINER = 'The DKVS authors <dkvs@maintainers.invalid>';
const SCRIPTS = ['postinst', 'prerm', 'postrm'];

/**
 * @param {Map<string, Buffer>} files of the npm package, by their paths
 * @param {Date} time of all files
 * @returns {{ name: string, bytes: Buffer }}
 */
export function debianPackage(files, time) {
  const manifest = JSON.parse(files.get('package.json').toString());
  // Debian sorts 1.0.0~rc.1 before 1.0.0, but 1.0.0-rc.1 after it.
  const version = manifest.version.replaceAll('-', '~');
  const units = [...files.keys()]
    .flatMap((path) => path.match(/(?<=^examples\/)[^/]+\.(service|socket|timer)$/g) ?? [])
    .sort();
  const data = [
    ...programEntries(files),
    ...systemdEntries(files, units),
    // Several users need files in it, whatever root's umask is.
    { path: 'etc/dkvs/' },
    { path: 'usr/share/doc/dkvs/copyright', content: files.get('LICENSE') },
    { path: 'usr/share/doc/dkvs/changelog.gz', content: gzip(changelog(version, time)) },
    { path: 'usr/share/doc/dkvs/manual', target: '../../../lib/dkvs/docs' },
  ];
  const regular = data.filter((entry) => 'content' in entry);
  const control = [
    { path: 'control', content: controlFile(version, manifest.engines.node, regular) },
    {
      path: 'md5sums',
      content: lines(regular.map(({ path, content }) => `${md5(content)}  ${path}`)),
    },
    ...SCRIPTS.map((path) => ({ path, content: script(path, units), isProgram: true })),
  ];
  const members = {
    'debian-binary': lines(['2.0']),
    'control.tar.gz': gzip(tar(control, time)),
    'data.tar.gz': gzip(tar(data, time)),
  };
  return { name: `dkvs_${version}_all.deb`, bytes: ar(members, time) };
}

/**
 * @param {Map<string, Buffer>} files
 * @returns {Entry[]}
 */
function programEntries(files) {
  // `env` could find a different Node.js than the one that the package depends on.
  const program = files.get(PROGRAM).toString().replace(/^#!.*/, '#!/usr/bin/node');
  return [
    ...[...files]
      .filter(([path]) => path !== PROGRAM)
      .map(([path, content]) => ({ path: `usr/lib/dkvs/${path}`, content })),
    { path: `usr/lib/dkvs/${PROGRAM}`, content: Buffer.from(program), isProgram: true },
    { path: 'usr/bin/dkvs', target: `../lib/dkvs/${PROGRAM}` },
    { path: 'usr/share/dkvs/examples', target: '../../lib/dkvs/examples' },
  ];
}

/**
 * @param {Map<string, Buffer>} files
 * @param {string[]} units
 * @returns {Entry[]}
 */
function systemdEntries(files, units) {
  const preset = [
    "# Without these lines, the first boot of a machine's image would enable every unit.",
    ...units.map((unit) => `ignore ${unit}`),
  ];
  return [
    ...units.map((unit) => ({
      path: `usr/lib/systemd/system/${unit}`,
      content: files.get(`examples/${unit}`),
    })),
    { path: 'usr/lib/systemd/system-preset/80-dkvs.preset', content: lines(preset) },
    {
      path: 'usr/lib/systemd/system/systemd-time-wait-sync.service.d/dkvs.conf',
      content: files.get('examples/time-wait.conf'),
    },
    { path: 'usr/lib/sysusers.d/dkvs.conf', content: files.get('examples/dkvs.sysusers') },
  ];
}

/**
 * @param {string} version
 * @param {string} engines the versions of Node.js, as package.json has them
 * @param {{ content: Buffer }[]} installed
 * @returns {Buffer}
 */
function controlFile(version, engines, installed) {
  const kibibytes = installed.reduce(
    (sum, { content }) => sum + Math.ceil(content.length / 1024),
    0,
  );
  return lines([
    'Package: dkvs',
    `Version: ${version}`,
    'Architecture: all',
    `Maintainer: ${MAINTAINER}`,
    `Installed-Size: ${kibibytes}`,
    `Depends: ${nodeDependency(engines)}, systemd | systemd-standalone-sysusers | systemd-sysusers`,
    'Section: database',
    'Priority: optional',
    'Description: fault-tolerant, replicated key-value store',
    ' DKVS replicates its data with Raft, and speaks the protocol of Redis.',
    ' .',
    ' This package has the command dkvs, and systemd units for a node, a gateway',
    ' and backups. It starts and restarts none of them, and never deletes data.',
  ]);
}

/**
 * Translates a range such as `>=26.0.0`.
 * @param {string} engines
 * @returns {string}
 */
function nodeDependency(engines) {
  const match = engines.match(/^>=([\d.]+)$/);
  if (match === null) throw new Error(`can't translate "${engines}" of package.json for Debian`);
  return `nodejs (>= ${match[1]})`;
}

/**
 * @param {string} version
 * @param {Date} time
 * @returns {Buffer}
 */
function changelog(version, time) {
  return lines([
    `dkvs (${version}) unstable; urgency=medium`,
    '',
    '  * See /usr/lib/dkvs/CHANGELOG.md.',
    '',
    ` -- ${MAINTAINER}  ${time.toUTCString().replace('GMT', '+0000')}`,
  ]);
}

/**
 * @param {string} name
 * @param {string[]} units
 * @returns {Buffer}
 */
function script(name, units) {
  const text = readFileSync(new URL(`debian/${name}`, import.meta.url), 'utf8');
  // Git may check the script out with the line ends of Windows.
  return Buffer.from(text.replaceAll('\r\n', '\n').replace('@UNITS@', units.join(' ')));
}

const lines = (texts) => Buffer.from(`${texts.join('\n')}\n`);

const md5 = (content) => createHash('md5').update(content).digest('hex');

const gzip = (content) => gzipSync(content, { level: 9 });
