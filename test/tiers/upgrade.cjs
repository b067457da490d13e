// `npm test -- upgrade`: rolling upgrades and rollbacks of each release, which it builds from the git history.
const { built, common } = require('./options.cjs');

module.exports = {
  ...common,
  spec: ['commit', 'rollback', 'rollback-services', 'rolling', 'rolling-services', 'supervisor'].map((name) =>
    built(`upgrade/${name}`),
  ),
  timeout: 900_000,
  slow: 60_000,
};
