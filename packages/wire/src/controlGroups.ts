/**
 * The control groups (cgroups) whose limits apply to this process.
 *
 * Source: Linux's cgroups(7), and its documents on cgroup v2 and on the memory controller of v1.
 */

/** Returns undefined if the file cannot be read. */
export type ReadFile = (path: string) => string | undefined

export const readSystemFile: ReadFile = (path) => {
  try {
    // Load the module here instead of importing it, because this package also runs in browsers.
    return process.getBuiltinModule("node:fs").readFileSync(path, "latin1")
  } catch {
    // Which of these files exist depends on the system, and a sandbox may forbid them.
    return undefined
  }
}

interface ControlGroup {
  /** The controllers of the group's hierarchy. Undefined for cgroup v2, which has one hierarchy for all controllers. */
  readonly controllers: ReadonlyArray<string> | undefined
  /** The group's path, relative to the mount point of the hierarchy. Empty for the root. */
  readonly path: string
}

const withParents = (path: string): ReadonlyArray<string> =>
  path === "/" || path === "" ? [""] : [path, ...withParents(path.slice(0, path.lastIndexOf("/")))]

/**
 * Returns the process's own groups and all their parents. In a container, the process's group may be mounted as the
 * root, although /proc/self/cgroup gives another path. Walking up to the root finds that group as well.
 */
export const controlGroups = (read: ReadFile): ReadonlyArray<ControlGroup> =>
  [...(read("/proc/self/cgroup") ?? "").matchAll(/^\d+:([^:]*):(\/.*)$/gm)].flatMap(([, names, own = "/"]) =>
    withParents(own).map((path) => ({ controllers: names ? names.split(",") : undefined, path }))
  )

const memoryFilesOf = ({ controllers, path }: ControlGroup): ReadonlyArray<string> => {
  if (controllers === undefined) return [`/sys/fs/cgroup${path}/memory.max`, `/sys/fs/cgroup${path}/memory.high`]
  return controllers.includes("memory") ? [`/sys/fs/cgroup/memory${path}/memory.limit_in_bytes`] : []
}

/** The lowest memory limit of these groups in bytes. Without a limit, it is infinite or larger than any machine. */
export const groupMemoryLimit = (read: ReadFile): number => {
  const limits = controlGroups(read)
    .flatMap(memoryFilesOf)
    .map((file) => Number(read(file)))
  // The filter drops the text "max" and missing files, which both parse as NaN.
  return Math.min(...limits.filter((bytes) => bytes > 0))
}
