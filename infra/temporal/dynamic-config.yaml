# Limits of a Temporal server that only Feitian uses; the same as in a local cluster (see infra/temporal-server/dev-server.ts for the reasons).
matching.numTaskqueueReadPartitions:
  - value: 1
matching.numTaskqueueWritePartitions:
  - value: 1
matching.maxDeployments:
  - value: 1000
history.transferProcessorMaxPollRPS:
  - value: 2000
history.timerProcessorMaxPollRPS:
  - value: 2000
history.visibilityProcessorMaxPollRPS:
  - value: 2000
history.transferProcessorMaxPollHostRPS:
  - value: 5000
history.timerProcessorMaxPollHostRPS:
  - value: 5000
history.visibilityProcessorMaxPollHostRPS:
  - value: 5000
