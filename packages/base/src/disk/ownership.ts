/**
 * New files and folders inherit the owner, group and mode of their directory, regardless of the process's user and
 * umask. So root or a member of the directory's group can work in the directory without leaving files that its owner
 * cannot use. Rights for other users are not inherited, because `mkdir` and the roots of volumes grant them by default.
 * The exception is root in a directory to which all users may write (`passesOnToOthers`).
 *
 * Access rights are changed only through a descriptor and never by path, because another user of the directory could
 * replace the path with a link.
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
import { dirname, join, resolve } from "node:path"
import { codeOf, isDenied } from "./codeOf.ts"

interface Rights {
  readonly uid: number
  readonly gid: number
  readonly mode: number
}

const stickyBit = 0o1000
/** Windows has neither of the two flags. */
const { O_DIRECTORY = 0, O_NOFOLLOW = 0 } = constants

/**
 * True if the error means that the process lacks permission, or that the file system or the runtime does not support
 * owners, modes or hard links.
 */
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

/**
 * Removes the rights of other users from a mode. The group keeps its rights if it may write, or if others may not read.
 * A mode such as 0755 gives the group only what it gives all users, so it is no decision to share with the group.
 */
export const withoutOthers = (mode: number): number =>
  mode & ((mode & 0o020) !== 0 || (mode & 0o004) === 0 ? ~0o007 : ~0o077)

/** The number of running commands of an operator's tool. */
let toolCommands = 0

/**
 * Declares that this process is an operator's tool, until the returned function is called. A tool that runs as root
 * works for a service whose user it does not know.
 */
export const actAsTool = (): (() => void) => {
  toolCommands++
  return () => void toolCommands--
}

export const isRoot = (): boolean => process.geteuid?.() === 0
export const isRootsTool = (): boolean => isRoot() && toolCommands > 0

const isOpenToAll = (mode: number): boolean => (mode & (stickyBit | 0o002)) === 0o002

/** The identities of the folders that running commands have passed to `keepFromOthers`. */
const keptFromOthers = new Set<string>()
const identityOf = ({ dev, ino }: Stats): string => `${dev}:${ino}`

/**
 * Keeps what root writes to `folder` from other users, until the returned function is called. Does nothing if the folder
 * has an entry that is not private to root, because a service may then need the new entries too.
 */
export const keepFromOthers = (folder: string): (() => void) | undefined => {
  const found = isRoot() && existsSync(folder) ? statSync(folder) : undefined
  if (found?.isDirectory() !== true || !isOpenToAll(found.mode)) return undefined
  const isShared = (name: string): boolean => {
    const entry = lstatSync(join(folder, name), { throwIfNoEntry: false })
    return entry !== undefined && (entry.uid !== 0 || (entry.mode & 0o007) !== 0)
  }
  if (readdirSync(folder).some(isShared)) return undefined
  keptFromOthers.add(identityOf(found))
  return () => void keptFromOthers.delete(identityOf(found))
}

/**
 * True if root must pass on the rights of other users, because they may be a service's only access to the directory.
 * A program of root may be the service itself, so it does this only inside another open directory. There the mode is an
 * operator's decision, and not the default of a volume.
 */
const passesOnToOthers = (directory: string, found: Stats): boolean =>
  isRoot() &&
  isOpenToAll(found.mode) &&
  !keptFromOthers.has(identityOf(found)) &&
  (isRootsTool() || isOpenToAll(statSync(dirname(resolve(directory))).mode))

/** Returns the mode of `directory` without the rights that what is made from it must not have. */
export const modeFrom = (directory: string, found: Stats): number =>
  passesOnToOthers(directory, found) ? found.mode : withoutOthers(found.mode)

/** The directories whose new entries inherit from another directory. It has one entry for each running copy. */
const models = new Map<string, string>()

/** Makes the new entries of `directory` inherit the rights of `model` instead, until the returned function is called. */
export const inheritFromModel = (directory: string, model: string): (() => void) => {
  models.set(resolve(directory), model)
  return () => void models.delete(resolve(directory))
}

/**
 * Returns the access rights that a new entry of `directory` should get. In a directory with the sticky bit, such as
 * /tmp, the entry stays private to its creator.
 */
const rightsIn = (directory: string, own: Stats): Rights => {
  const model = models.get(resolve(directory)) ?? directory
  const found = statSync(model)
  return (found.mode & stickyBit) === 0
    ? { uid: found.uid, gid: found.gid, mode: modeFrom(model, found) }
    : { uid: own.uid, gid: own.gid, mode: 0o700 }
}

/**
 * Uses `chown` to give the entry `own` the owner and group of `directory`, as far as this process is permitted to.
 * Returns the mode to inherit from the directory. If the group could not be changed, that mode has no rights for the
 * group.
 */
export const inheritOwner = (directory: string, own: Stats, chown: (uid: number, gid: number) => void): number => {
  const { gid, mode, uid } = rightsIn(directory, own)
  const hasGroup =
    (own.uid !== uid && ifPossible(() => chown(uid, gid))) || own.gid === gid || ifPossible(() => chown(own.uid, gid))
  return hasGroup ? mode : mode & 0o700
}

/**
 * Gives a file or folder that this process has just created the owner, group and mode of `directory`. Does nothing on
 * Windows, where the system handles inheritance.
 */
export const inheritRights = (fd: number, directory: string): void => {
  if (process.platform === "win32") return
  const own = fstatSync(fd)
  const inherited = inheritOwner(directory, own, (uid, gid) => fchownSync(fd, uid, gid))
  const mode = own.isDirectory() ? (inherited & 0o2777) | 0o700 : (inherited & 0o666) | 0o600
  if ((own.mode & 0o7777) !== mode) ifPossible(() => fchmodSync(fd, mode))
}

/**
 * Gives a file that this process has just created the mode of the file that it will replace. Root also keeps that
 * file's owner and group.
 */
export const keepRights = (fd: number, { gid, mode, uid }: Stats): void => {
  const own = fstatSync(fd)
  if (isRoot() && (own.uid !== uid || own.gid !== gid)) ifPossible(() => fchownSync(fd, uid, gid))
  if (own.mode !== mode) ifPossible(() => fchmodSync(fd, mode & 0o777))
}

/** If this process is root, gives its new file `fd` the rights of the file at `path`, if there is one to replace. */
export const keepRightsAsRoot = (fd: number, path: string): void => {
  const replaced = isRoot() ? lstatSync(path, { throwIfNoEntry: false }) : undefined
  if (replaced?.isFile()) keepRights(fd, replaced)
}

const closing = (fd: number, use: (fd: number) => void): void => {
  try {
    use(fd)
  } finally {
    closeSync(fd)
  }
}

/**
 * Creates an empty file, and fails with EEXIST if the name exists, even as a link. It is meant for temporary files,
 * which the next process removes after a crash.
 */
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
 * Creates an empty file unless the name exists. The access rights are set on a temporary file, which is then linked to
 * `path`. So a process that is killed midway never leaves a file at `path` that other users cannot open.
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

/**
 * Takes the rights of other users from an existing folder of this process's user. A link is left as it is. Root leaves
 * a folder alone that may be a service's.
 */
const closeToOthers = (path: string): void => {
  const found = lstatSync(path, { throwIfNoEntry: false })
  if (found?.isDirectory() !== true || (found.mode & 0o007) === 0) return
  if (isRootsTool() || (isRoot() && (found.uid !== 0 || isOpenToAll(found.mode)))) return
  try {
    closing(openNoFollow(path, constants.O_RDONLY | O_DIRECTORY), (fd) =>
      fchmodSync(fd, withoutOthers(fstatSync(fd).mode & 0o7777))
    )
  } catch (cause) {
    if (!isImpossible(cause) && !["EROFS", "ENOENT"].includes(codeOf(cause))) throw cause
  }
}

/** Gives a folder that this process has just created the owner, group and mode of its parent. */
export const inheritFolderRights = (path: string): void => {
  if (process.platform === "win32") return
  closing(openNoFollow(path, constants.O_RDONLY | O_DIRECTORY), (fd) => inheritRights(fd, dirname(path)))
}

/**
 * Creates a folder in an existing directory unless the name is taken. `makeDirectory` makes the name durable. An
 * existing folder is closed to other users, because 0.13 and earlier releases let its files inherit their rights.
 */
export const ensureFolder = (path: string): void => {
  unlessTaken(() => {
    mkdirSync(path, { mode: 0o700 })
    inheritFolderRights(path)
  })
  if (process.platform !== "win32") closeToOthers(path)
}

/**
 * Applies `inheritRights` to the files that a library has created in `directory`. This opens and closes each file,
 * which releases this process's POSIX locks on it. Root skips the files that are not new, except those that a killed
 * process of root has left in another user's directory.
 */
export const adoptFiles = (
  directory: string,
  isWanted: (name: string) => boolean,
  isNew: (name: string) => boolean = () => true
): void => {
  if (process.platform === "win32") return
  const keepsOldFiles = isRoot() && statSync(directory).uid === 0
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    if (!entry.isFile() || !isWanted(entry.name) || (keepsOldFiles && !isNew(entry.name))) continue
    try {
      closing(openNoFollow(join(directory, entry.name), constants.O_RDONLY | constants.O_NONBLOCK), (fd) => {
        // Skip a file with several hard links, because it may also belong to another directory.
        const { nlink, uid } = fstatSync(fd)
        if (nlink === 1 && uid === process.geteuid?.()) inheritRights(fd, directory)
      })
    } catch (cause) {
      // Ignore a file that the library has deleted in the meantime, or that belongs to another user.
      if (codeOf(cause) !== "ENOENT" && !isDenied(cause)) throw cause
    }
  }
}

/**
 * Protects root against link attacks. Throws if this process runs as root and a wanted name in `directory` is a link
 * through which another user could make root write to a file that this user does not own. A link to the user's own file
 * or folder, for example on another disk, is allowed.
 */
export const refuseForeignLinks = (directory: string, isWanted: (name: string) => boolean): void => {
  // `existsSync` comes first, because `statSync` throws if a parent in the path is a file. The caller reports that
  // error when it creates the directory.
  const parent = existsSync(directory) ? statSync(directory) : undefined
  if (parent === undefined || !parent.isDirectory() || (parent.uid === 0 && (parent.mode & 0o022) === 0)) return
  for (const path of readdirSync(directory).flatMap((name) => (isWanted(name) ? [join(directory, name)] : []))) {
    const link = lstatSync(path, { throwIfNoEntry: false })
    if (link === undefined || !(link.isSymbolicLink() || (link.isFile() && link.nlink > 1))) continue
    const user = parent.uid === 0 ? link.uid : parent.uid
    const target = statSync(path, { throwIfNoEntry: false })
    // A hard link is suspicious only if root owns the file. A file of any other user may have been legitimately created
    // by a member of the directory's group.
    const isSafe = link.isSymbolicLink() ? user === 0 || target?.uid === user : user === 0 || link.uid !== 0
    if (isSafe || !isRoot()) continue
    const message = `${path} is a link to something that does not belong to user ${user}, so root does not follow it. Remove the link, or run as that user`
    throw Object.assign(new Error(message), { code: "ELOOP" })
  }
}
