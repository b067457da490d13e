'use strict';
// Runs a development tool on a fresh build: `node bin/run.js mocha --grep x`.
const { spawnSync } = require('node:child_process');
const path = require('node:path');
const { build, needCompiler, root } = require('./ensure-built.js');

needCompiler();
if (build() !== 0) process.exit(1);
const [tool, ...args] = process.argv.slice(2);
const script = tool.endsWith('.js')
  ? path.join(root, tool)
  : path.join(path.dirname(require.resolve(`${tool}/package.json`, { paths: [root] })), 'bin', `${tool}.js`);
const env = { ...process.env, UV_THREADPOOL_SIZE: process.env.UV_THREADPOOL_SIZE ?? '8' };
// Ctrl-C reaches the tool as well, which may have something left to say.
process.on('SIGINT', () => {});
const result = spawnSync(process.execPath, [script, ...args], { cwd: root, stdio: 'inherit', env });
process.exit(result.status ?? 1);
