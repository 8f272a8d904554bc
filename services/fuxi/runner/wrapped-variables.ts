export { wrapVariables } from '../../base/wrapped-variables.ts';
