/**
 * Tracks the unstorage drivers that use the default collection. A driver does not learn where it is mounted. Two such
 * drivers on one database share the same items, although the program may mean them as two separate storages.
 */
import { statSync } from "node:fs"
import { resolve } from "node:path"
import { embeddedOf } from "@reefkv/database/internal"
import { collection, type Database, unchecked } from "@reefkv/database/internal/api"

/** Where a driver has its items. */
export interface MountTarget {
  readonly database?: Database | undefined
  readonly directory?: string | undefined
  readonly cluster?: string | undefined
}

/**
 * The set of mounts is kept on the global object, because a bundler can give each mount its own copy of this module.
 */
const key = Symbol.for("reefkv/unstorage/1")
const mounts = (): Set<WeakRef<MountTarget>> => {
  const holder: typeof globalThis & { [key]?: Set<WeakRef<MountTarget>> } = globalThis
  holder[key] ??= new Set()
  return holder[key]
}

/**
 * Identifies a directory, regardless of links and of how its path is spelt. Returns undefined if it does not exist or
 * cannot be accessed.
 */
const identityOf = (directory: string): string | undefined => {
  try {
    const { dev, ino } = statSync(directory, { bigint: true })
    return `${dev}:${ino}`
  } catch {
    return undefined
  }
}

const isSame = (a: MountTarget, b: MountTarget): boolean => {
  if (a.database !== undefined && a.database === b.database) return true
  if (a.cluster !== undefined) return a.cluster === b.cluster
  if (a.directory === undefined || b.directory === undefined) return false
  const identity = identityOf(a.directory)
  return identity !== undefined && identity === identityOf(b.directory)
}

/**
 * A collection with one marker row, which records that the directory has several such mounts. Other processes need it,
 * because they may mount only one of the storages.
 */
const marks = collection("unstorage mounts", { key: [String], value: unchecked<true>() })
const mark = "several"

export const mountAdvice =
  'Give each one the option collection: different names keep them apart, the same name shares them. The items that are stored have the name "unstorage"'

export class UnnamedMount {
  private readonly target: MountTarget
  private readonly reference: WeakRef<MountTarget>
  private hasWritten = false
  private hadNeighbour = false

  constructor({ cluster, database, directory: given }: MountTarget) {
    const directory = database === undefined ? given : embeddedOf.get(database.raw)?.directory
    this.target = { cluster, database, directory: directory && resolve(directory) }
    this.reference = new WeakRef(this.target)
    mounts().add(this.reference)
  }

  /**
   * Warns, and stores the marker, if another mount has the same items. Only the first write checks this, because a
   * program creates its mounts before it starts serving.
   */
  async onWrite(db: Database): Promise<void> {
    if (this.hasWritten) return
    if (this.target.directory !== undefined && this.hasNeighbour() && (await db.in(marks).get(mark)) === undefined) {
      await db.in(marks).put([mark], true)
      if (!this.hasWritten)
        process.emitWarning(
          `reefkv: several unstorage drivers have the same items in ${this.target.directory}. ${mountAdvice}`
        )
    }
    this.hasWritten = true
  }

  /** True if `clear` could delete the items of another mount. */
  async isShared(db: Database): Promise<boolean> {
    if (this.hasNeighbour()) return true
    // Ignore the marker if the program has unmounted the other mounts itself, or if there is no directory.
    if (this.hadNeighbour || this.target.directory === undefined) return false
    return (await db.in(marks).get(mark)) !== undefined
  }

  dispose(): void {
    mounts().delete(this.reference)
  }

  private hasNeighbour(): boolean {
    for (const reference of mounts()) {
      const other = reference.deref()
      if (other === undefined) mounts().delete(reference)
      else if (other !== this.target && isSame(this.target, other)) {
        this.hadNeighbour = true
        return true
      }
    }
    return false
  }
}
