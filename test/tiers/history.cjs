// `npm test -- history`: logs and metrics in real stores, which are built with Go. The package's tests need root on Debian 12.
const { WITH_STORES, common, share } = require('./options.cjs');

module.exports = { ...common, spec: share(WITH_STORES), timeout: 900_000, slow: 120_000 };
