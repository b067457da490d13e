// modules.launchHook: every task gets the name of its framework as a label and as a variable.

/** @type {import('tepui').LaunchHook} */
export default {
  decorate({ frameworkName }) {
    return { labels: { owner: frameworkName }, environment: { TASK_OWNER: frameworkName } };
  },
};
