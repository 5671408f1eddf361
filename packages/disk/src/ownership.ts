/**
 * Files and folders take the owner, the group and the mode of their directory, whatever the user and the umask of the process are.
 * So root or a member of the directory's group can work in it, and leaves nothing that the directory's owner cannot use.
 *
 * Rights are changed only through a descriptor, because another user of the directory could put a link in the place of a name.
 */
import {
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  linkSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  rmSync,
  type Stats,
  statSync
} from "node:fs"
import { dirname, join } from "node:path"
import { codeOf, isDenied } from "./codeOf.ts"

interface Rights {
  readonly uid: number
  readonly gid: number
  readonly mode: number
}

const stickyBit = 0o1000
/** Windows has neither of the two flags. */
const { O_DIRECTORY = 0, O_NOFOLLOW = 0 } = constants

/** The process may not do it, or the file system or the runtime has no owners, modes or hard links. */
const isImpossible = (cause: unknown): boolean =>
  isDenied(cause) || ["ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EINVAL", "ERR_NOT_IMPLEMENTED"].includes(codeOf(cause))

const ifPossible = (change: () => void): boolean => {
  try {
    change()
    return true
  } catch (cause) {
    if (isImpossible(cause)) return false
    throw cause
  }
}

/** In a directory with the sticky bit, like /tmp, each user's files are private. */
const rightsIn = (directory: string, own: Stats): Rights => {
  const { gid, mode, uid } = statSync(directory)
  return (mode & stickyBit) === 0 ? { uid, gid, mode } : { uid: own.uid, gid: own.gid, mode: 0o700 }
}

/**
 * Gives `own` the owner and the group of `directory` with `chown`, as far as this process may. Returns the mode of the directory,
 * in which a group that could not be changed has only the rights of all other users.
 */
export const inheritOwner = (directory: string, own: Stats, chown: (uid: number, gid: number) => void): number => {
  const { gid, mode, uid } = rightsIn(directory, own)
  const hasGroup =
    (own.uid !== uid && ifPossible(() => chown(uid, gid))) || own.gid === gid || ifPossible(() => chown(own.uid, gid))
  return hasGroup ? mode : (mode & 0o707) | ((mode & 0o007) << 3)
}

/** For a file or a folder that this process has just created in `directory`. On Windows the system does this. */
export const inheritRights = (fd: number, directory: string): void => {
  if (process.platform === "win32") return
  const own = fstatSync(fd)
  const inherited = inheritOwner(directory, own, (uid, gid) => fchownSync(fd, uid, gid))
  const mode = own.isDirectory() ? (inherited & 0o2777) | 0o700 : (inherited & 0o666) | 0o600
  if ((own.mode & 0o7777) !== mode) ifPossible(() => fchmodSync(fd, mode))
}

const closing = (fd: number, use: (fd: number) => void): void => {
  try {
    use(fd)
  } finally {
    closeSync(fd)
  }
}

/** Creates an empty file, and fails with EEXIST if the name is taken, also by a link. For drafts, which the next process removes. */
export const createEmptyFile = (path: string): void =>
  closing(openSync(path, "wx", 0o600), (fd) => inheritRights(fd, dirname(path)))

const unlessTaken = (create: () => void): void => {
  try {
    create()
  } catch (cause) {
    if (codeOf(cause) !== "EEXIST") throw cause
  }
}

let drafts = 0

/**
 * Creates an empty file unless the name is taken. The file gets its name after its rights, so a process that is killed leaves no
 * file that keeps another user out.
 */
export const ensureFile = (path: string): void => {
  if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) return
  const draft = `${path}.${process.pid}-${++drafts}.creating`
  let isLinked = false
  // If another thread or container has a draft of this name, the file is created directly.
  unlessTaken(() => {
    if (process.platform === "win32") return
    createEmptyFile(draft)
    try {
      isLinked = ifPossible(() => linkSync(draft, path))
    } finally {
      rmSync(draft, { force: true })
    }
  })
  if (!isLinked) unlessTaken(() => createEmptyFile(path))
}

/** Opens an existing file, and fails with ELOOP if the name is a symbolic link. */
export const openNoFollow = (path: string, flags: number): number => openSync(path, flags | O_NOFOLLOW)

/** Creates a folder in an existing directory unless the name is taken. `makeDirectory` makes the name durable. */
export const ensureFolder = (path: string): void =>
  unlessTaken(() => {
    mkdirSync(path, { mode: 0o700 })
    if (process.platform === "win32") return
    closing(openNoFollow(path, constants.O_RDONLY | O_DIRECTORY), (fd) => inheritRights(fd, dirname(path)))
  })

/** For the files that a library has created in `directory`. Closing their descriptors releases this process's POSIX locks on them. */
export const adoptFiles = (directory: string, isWanted: (name: string) => boolean): void => {
  if (process.platform === "win32") return
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    if (!entry.isFile() || !isWanted(entry.name)) continue
    try {
      closing(openNoFollow(join(directory, entry.name), constants.O_RDONLY | constants.O_NONBLOCK), (fd) => {
        // A file with a second name can be anywhere else too.
        if (fstatSync(fd).nlink === 1) inheritRights(fd, directory)
      })
    } catch (cause) {
      // The library has deleted the file, or it is one of another user.
      if (codeOf(cause) !== "ENOENT" && !isDenied(cause)) throw cause
    }
  }
}

/**
 * Throws if this process is root, and one of the wanted names in `directory` is a link by which another user could make root write
 * to a file that is not that user's. A link to the user's own file or folder, as on another disk, is followed.
 */
export const refuseForeignLinks = (directory: string, isWanted: (name: string) => boolean): void => {
  // A path that leads through a file makes `statSync` throw. The caller reports that when it creates the directory.
  const parent = existsSync(directory) ? statSync(directory) : undefined
  if (parent === undefined || !parent.isDirectory() || (parent.uid === 0 && (parent.mode & 0o022) === 0)) return
  for (const path of readdirSync(directory).flatMap((name) => (isWanted(name) ? [join(directory, name)] : []))) {
    const link = lstatSync(path, { throwIfNoEntry: false })
    if (link === undefined || !(link.isSymbolicLink() || (link.isFile() && link.nlink > 1))) continue
    const user = parent.uid === 0 ? link.uid : parent.uid
    const target = statSync(path, { throwIfNoEntry: false })
    // A member of the group may have created the file, and only root's files are beyond the reach of all other users.
    const isSafe = link.isSymbolicLink() ? user === 0 || target?.uid === user : user === 0 || link.uid !== 0
    if (isSafe || process.geteuid?.() !== 0) continue
    const message = `${path} is a link to something that does not belong to user ${user}, so root does not follow it. Remove the link, or run as that user`
    throw Object.assign(new Error(message), { code: "ELOOP" })
  }
}
