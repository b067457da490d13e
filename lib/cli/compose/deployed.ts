import { withoutRight } from './role.js';
import type { Findings, StepRun } from './steps.js';

/** Reads the project's stored specs, so that an apply keeps the choices with which they were deployed. */
export async function deployedStep({ operator, project }: StepRun): Promise<Findings> {
  const prefix = `${project.group}/`;
  const services = (await operator.services.list({ prefix, details: true })).items;
  const jobs = await operator.jobs.list(prefix).then(({ items }) => items, withoutRight);
  const specs = [...services, ...jobs].flatMap(({ state, spec }) =>
    state === 'deleting' ? [] : (spec ?? []),
  );
  return { answers: { deployed: new Map(specs.map((spec) => [spec.name, spec])) } };
}
