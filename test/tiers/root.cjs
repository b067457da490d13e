// `npm test -- root`: tests that mount file systems or switch users.
const { common, filesUnder, share } = require('./options.cjs');

module.exports = { ...common, spec: share(filesUnder('root')) };
