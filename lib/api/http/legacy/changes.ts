// The legacy endpoints that change the cluster. Each request becomes a call of the operator API.
import { unescape } from 'node:querystring';
import { TepuiError } from '../../../base/index.js';
import { OPERATOR_ACTIONS } from '../../../master/index.js';
import { mesosJson } from '../../../wire/index.js';
import type { Exchange } from '../exchange.js';
import { refuse, statusOfChange } from '../mesos/calls.js';
import type { Route } from '../route.js';

/** The fields of a call as JSON texts. The client's own text is kept, because parsing would round its nanoseconds. */
type Fields = Readonly<Record<string, string>>;
type Translate = (body: string, exchange: Exchange) => Fields;

export function change(
  type: keyof typeof OPERATOR_ACTIONS,
  translate: Translate,
): Pick<Route, 'action' | 'serve'> {
  const serve: Route['serve'] = async (exchange, { operator }) => {
    const body = await exchange.readBody();
    if (body === null) return;
    exchange.takeTime();
    try {
      const fields = Object.entries(translate(body.toString(), exchange)).map(
        ([name, json]) => `"${name}":${json}`,
      );
      await operator.call(
        mesosJson.masterCall.decode(`{"type":"${type}","${type.toLowerCase()}":{${fields.join(',')}}}`),
        exchange.access,
      );
      exchange.send(statusOfChange(type));
    } catch (error) {
      refuse(exchange, error, type);
    }
  };
  return { action: OPERATOR_ACTIONS[type], serve };
}

/** The body is the JSON of this field of the call. */
export function bodyAs(field: string): Translate {
  return (body) => ({ [field]: checkedJson(body, 'the request body') });
}

/** The body is a form with `slaveId` and a JSON list of this name. */
export function agentAnd(list: 'resources' | 'volumes'): Translate {
  return (body) => {
    const form = new URLSearchParams(body);
    const source = form.get('source');
    return {
      agent_id: JSON.stringify({ value: required(form, 'slaveId') }),
      [list]: checkedJson(required(form, list), `the parameter ${list}`),
      ...(source === null ? {} : { source: checkedJson(source, 'the parameter source') }),
    };
  };
}

export function frameworkInForm(body: string): Fields {
  return { framework_id: JSON.stringify({ value: required(new URLSearchParams(body), 'frameworkId') }) };
}

export function roleInPath(_body: string, { rest }: Exchange): Fields {
  if (rest.length <= 1)
    throw new TepuiError('INVALID_ARGUMENT', 'the role is missing; use DELETE /quota/ROLE');
  return { role: JSON.stringify(unescape(rest.slice(1))) };
}

function required(form: URLSearchParams, name: string): string {
  const value = form.get(name);
  if (value !== null) return value;
  throw new TepuiError(
    'INVALID_ARGUMENT',
    `the parameter ${name} is missing; send it as a form in the request body`,
  );
}

/** Only one whole JSON value may be pasted into the call. */
function checkedJson(text: string, what: string): string {
  try {
    JSON.parse(text);
    return text;
  } catch (error) {
    throw new TepuiError('MALFORMED', `${what} is not valid JSON: ${(error as Error).message}`);
  }
}
