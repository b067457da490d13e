// `npm run test:upgrade`: a rolling upgrade from the last release, which it builds from the git history.
const { built, common } = require('./options.cjs');

module.exports = { ...common, spec: [built('upgrade/rolling')], timeout: 900_000, slow: 60_000 };
