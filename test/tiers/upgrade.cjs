// `npm test -- upgrade`: rolling upgrades and rollbacks of each release, which it builds from the git history.
const { common, share } = require('./options.cjs');

const FILES = [
  'commit',
  'grants',
  'log-search',
  'rollback',
  'rollback-services',
  'rolling',
  'rolling-services',
  'rolling-volumes',
  'root-in-images',
  'shutdown',
  'software',
  'supervisor',
  'typed-launches',
  'volume-xattrs',
  'guides/accepted',
  'guides/run',
  'guides/strict',
];

module.exports = {
  ...common,
  spec: share(FILES.map((name) => `upgrade/${name}`)),
  timeout: 900_000,
  slow: 60_000,
};
