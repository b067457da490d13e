'use strict';
// The parts of lib/protocol/wire/generated that describe the services of protos/tepui.
const path = require('node:path');

/** @typedef {import('protobufjs').Service} Service */
/** @typedef {import('protobufjs').Method} Method */

/** lib/protocol/wire/services exports these, with hand-written codecs for their hot methods. */
const HAND_CODED = new Set(['Agent', 'Peer', 'Scheduler']);

/** @param {string} name */
function camel(name) {
  return name.charAt(0).toLowerCase() + name.slice(1);
}

/** @param {Method} method */
function shapeOf({ requestStream, responseStream }) {
  if (requestStream) return 'bidi';
  return responseStream ? 'server-stream' : 'unary';
}

/** The interface that gives each method's types. @param {Service} service @param {(type: object) => string} nameOf */
function callsOf({ name, methodsArray }, nameOf) {
  const lines = methodsArray.map((method) => {
    const types = `request: ${nameOf(method.resolvedRequestType)}; response: ${nameOf(method.resolvedResponseType)}`;
    return `  readonly ${camel(method.name)}: { shape: '${shapeOf(method)}'; ${types} };\n`;
  });
  return `\nexport interface ${name}Calls {\n${lines.join('')}}\n`;
}

/** @param {Service} service @param {string} protos @param {string} types the module of its types */
function serviceModule({ name, fullName, filename, methodsArray }, protos, types) {
  const lines = methodsArray.map((method) => {
    const outline = {
      shape: shapeOf(method),
      request: method.resolvedRequestType.fullName.slice(1),
      response: method.resolvedResponseType.fullName.slice(1),
      repeatable: method.options?.idempotency_level !== undefined,
      readOnly: method.options?.idempotency_level === 'NO_SIDE_EFFECTS',
    };
    return `  ${camel(method.name)}: ${JSON.stringify(outline)},\n`;
  });
  const source = `'${fullName.slice(1)}', '${path.relative(protos, filename)}'`;
  return (
    "import { generatedService, type MethodsOf } from '../generated-service.js';\n" +
    "import type { GrpcService } from '../methods.js';\n" +
    `import type { ${name}Calls } from './${types}.js';\n` +
    `\nexport type ${name}Methods = MethodsOf<${name}Calls>;\n` +
    `export const ${camel(name)}Service: GrpcService<${name}Methods> = generatedService<${name}Methods>(${source}, {\n${lines.join('')}});\n`
  );
}

/** Each service has a module of its own, so that a bundle holds only those that it uses. @param {Service} service */
function serviceFile({ name }) {
  return `${name.toLowerCase()}-service`;
}

/** @param {Service[]} services */
function servicesIndex(services) {
  return services
    .filter(({ name }) => !HAND_CODED.has(name))
    .map((service) => `export * from './${serviceFile(service)}.js';\n`)
    .join('');
}

module.exports = { callsOf, serviceFile, serviceModule, servicesIndex };
