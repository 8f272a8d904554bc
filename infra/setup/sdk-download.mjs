/** Child process of fetch-sdk.ts, `node sdk-download.mjs <directory>`: makes Temporal's SDK download its CLI, by starting a test server once. */
const [downloadDir] = process.argv.slice(2);
try {
  const { TestWorkflowEnvironment } = await import('@temporalio/testing');
  const options = { server: { executable: { type: 'cached-download', downloadDir } } };
  const environment = await TestWorkflowEnvironment.createLocal(options);
  await environment.teardown();
  process.exit(0);
} catch (error) {
  console.error(error.message);
  process.exit(1);
}
