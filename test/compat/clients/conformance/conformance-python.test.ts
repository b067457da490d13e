// Tags: slow
import { newestPython, oldestPython, pythonProgram } from './python-tools.js';
import { describeConformance } from './suite.js';

describeConformance('the Python client on Python 3.14', () => pythonProgram(newestPython()));
describeConformance('the Python client on Python 3.10, with its oldest libraries', () =>
  pythonProgram(oldestPython()),
);
