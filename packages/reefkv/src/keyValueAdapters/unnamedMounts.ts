/**
 * The unstorage drivers that have the default collection. A driver does not learn where it is mounted, so two of them on one database may
 * be meant as two storages, although they have the same items.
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

/** On the global object, because a bundler can give each mount its own copy of this module. */
const key = Symbol.for("reefkv/unstorage/1")
const mounts = (): Set<WeakRef<MountTarget>> => {
  const holder: typeof globalThis & { [key]?: Set<WeakRef<MountTarget>> } = globalThis
  holder[key] ??= new Set()
  return holder[key]
}

/** The same for all links to a directory and spellings of its path. Undefined if it does not exist or cannot be reached. */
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

/** Its row tells other processes, which may mount only one of the storages, that the directory has several. */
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

  /** Mounts are made before a program serves, so only the first write looks for others. */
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
    // The program has unmounted the others itself.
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
