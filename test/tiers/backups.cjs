// `npm test -- backups`: backups and restores with real restic and an S3 server. Needs root on Debian 12, and micromamba.
const { common, filesUnder, share } = require('./options.cjs');

module.exports = { ...common, spec: share(filesUnder('backups')), timeout: 600_000, slow: 120_000 };
