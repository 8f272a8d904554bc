/** The run-time part of `feitian/sdk` (see sdk.d.ts). It is plain JavaScript without imports, so that any project can load it. */
const isPath = (end) => end.includes('://');

class Job {
  constructor(name, options) {
    Object.assign(this, { name, ...options, tasks: { ...options?.tasks }, pipes: [...(options?.pipes ?? [])] });
  }

  task(name, task) {
    this.tasks[name] = task;
    return this;
  }

  /** Passes all options on without knowing them, so that only the document's schema decides which are valid. */
  pipe(from, to, options = {}) {
    const source = isPath(from) ? { filePattern: from, ...options } : { accessPoint: `${from}:output` };
    const destination = isPath(to) ? { filePattern: to, ...options } : { accessPoint: to.includes(':') ? to : `${to}:input` };
    const between = isPath(from) || isPath(to) ? {} : { ...options, shuffle: options.shuffle ?? 'hash' };
    this.pipes.push({ source, destination, ...between });
    return this;
  }
}

exports.job = (name, options) => new Job(name, options);
