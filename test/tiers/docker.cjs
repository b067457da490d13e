// `npm test -- docker`: containers under Tepui and under a real Docker engine. Needs root on Debian.
const { common, under } = require('./options.cjs');

module.exports = { ...common, spec: [under('docker')] };
