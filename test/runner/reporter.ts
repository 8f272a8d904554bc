import { writeFile } from 'node:fs/promises';
import { JsonReporter } from 'vitest/node';

/** Writes the report for run-tests.mjs, which deletes it afterwards. Unlike the base class, does not print its path. */
export default class TestReport extends JsonReporter {
  override writeReport(report: string): Promise<void> {
    return writeFile(String(this.ctx.config.outputFile), report);
  }
}
