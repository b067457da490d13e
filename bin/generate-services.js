'use strict';
// The parts of lib/wire/generated that describe the services of protos/tepui/v1.

/** @typedef {import('protobufjs').Service} Service */
/** @typedef {import('protobufjs').Method} Method */

/** These have codecs of their own in lib/wire, which give the SDK's released shapes. */
const HAND_CODED = new Set(['Agent', 'Coordination', 'MesosOperator', 'Operator', 'Relay', 'Scheduler']);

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

/** @param {Service} service */
function serviceObject({ name, methodsArray }) {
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
  return (
    `\nexport type ${name}Methods = MethodsOf<api.${name}Calls>;\n` +
    `export const ${camel(name)}Service: Service<${name}Methods> = generatedService<${name}Methods>('tepui.v1.${name}', {\n${lines.join('')}});\n`
  );
}

/** @param {Service[]} services */
function servicesModule(services) {
  return (
    "import { generatedService, type MethodsOf } from '../generated-service.js';\n" +
    "import type { Service } from '../methods.js';\n" +
    "import type * as api from './tepui.js';\n" +
    services
      .filter(({ name }) => !HAND_CODED.has(name))
      .map(serviceObject)
      .join('')
  );
}

module.exports = { callsOf, servicesModule };
