// `npm test -- history`: logs and metrics in real stores, which are built with Go. The package's tests need root on Debian 12.
const { common, filesUnder, share } = require('./options.cjs');

const files = filesUnder('history').filter((file) => !file.includes('/ship/'));

module.exports = { ...common, spec: share(files), timeout: 900_000, slow: 120_000 };
