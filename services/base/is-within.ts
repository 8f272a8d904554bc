/** Whether a path is the directory itself, or lies below it. Only the texts are compared. */
export const isWithin = (path: string, directory: string): boolean =>
  path === directory || path.startsWith(directory.endsWith('/') ? directory : `${directory}/`);
