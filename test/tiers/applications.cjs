// `npm test -- applications`: WordPress and a Django application, under Docker and under Tepui. Needs root on Debian 12.
const { common, under } = require('./options.cjs');

module.exports = { ...common, spec: [under('applications')] };
