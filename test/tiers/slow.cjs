// `npm test -- slow`.
const { common, share } = require('./options.cjs');
const { SLOW } = require('./slow-files.cjs');

module.exports = { ...common, spec: share(SLOW) };
