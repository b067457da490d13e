// `npm test -- frameworks`: third-party frameworks and tools, which the tests install.
const { common, filesUnder, share } = require('./options.cjs');

module.exports = { ...common, spec: share(filesUnder('frameworks')), timeout: 900_000, slow: 60_000 };
