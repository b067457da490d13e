// What the Mocha configurations in this directory share.

const built = (file) => `dist/test/${file}.test.js`;
const under = (directory) => built(`${directory}/**/*`);

/** Tests that need root, third-party software or the git history. Each has a tier of its own. */
const SEPARATE = [
  under('browser'),
  under('catalog'),
  under('deploy'),
  under('foreign/compose'),
  under('foreign/clients'),
  under('foreign/marathon'),
  under('frameworks'),
  under('gangs'),
  under('outages'),
  under('root'),
  under('stack'),
  built('upgrade/rolling'),
  built('upgrade/rolling-services'),
  built('upgrade/supervisor'),
];

const common = {
  extension: ['js'],
  'forbid-only': true,
  'check-leaks': true,
  // The X.509 library loads tslib 1, which sets globals such as __extends.
  global: ['__*'],
  timeout: 120_000,
  slow: 2000,
  exit: true,
  reporter: 'dist/test/skips/reporter.js',
};

/** Every test file, except those that `ignore` matches and those of the separate tiers. */
function allExcept(ignore) {
  return { ...common, spec: [built('**/*')], ignore: [...SEPARATE, ...ignore] };
}

module.exports = { allExcept, built, common, under };
