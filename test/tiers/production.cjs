// `npm test -- production`: hosts with systemd and the Debian package, set up as the manual says. Needs root on Debian 12.
const { common, filesUnder, share } = require('./options.cjs');

module.exports = { ...common, spec: share(filesUnder('production')), timeout: 3_600_000, slow: 600_000 };
