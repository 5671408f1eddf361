/** A file system that records what is synced. A sync of a file covers its bytes and size. Only a sync of a folder covers its names. */
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import type { Rng } from "@reefkv/sim"
import { CachedFile, type KeptBytes } from "./CachedFile.ts"
import type { DiskEvent } from "./DiskEvent.ts"

/** Which unsynced changes of names and of bytes survive. */
export interface Loss {
  readonly names: "none" | "in-order" | "some" | "all"
  readonly bytes: KeptBytes
}

export const totalLoss: Loss = { names: "none", bytes: "none" }

export const losses: ReadonlyArray<Loss> = [
  totalLoss,
  { names: "all", bytes: "none" },
  { names: "all", bytes: "sizes" },
  { names: "in-order", bytes: "whole-files" },
  { names: "in-order", bytes: "sectors" },
  // POSIX allows this, although ext4 and XFS log the changes of names in order.
  { names: "some", bytes: "sectors" },
  // Only the process is killed.
  { names: "all", bytes: "all" }
]

class Folder {
  readonly initial: ReadonlyMap<string, Entry>
  readonly names: Map<string, Entry | undefined>

  constructor(initial: ReadonlyMap<string, Entry> = new Map()) {
    this.initial = initial
    this.names = new Map(initial)
  }
}

type Entry = CachedFile | Folder

/** One atomic change of names. A step without an entry deletes its name. */
interface Naming {
  readonly time: number
  readonly steps: ReadonlyArray<readonly [folder: Folder, name: string, entry: Entry | undefined]>
  isDurable: boolean
}

const load = (path: string): Entry => {
  if (statSync(path).isFile()) return new CachedFile(readFileSync(path))
  const found = readdirSync(path, { withFileTypes: true }).filter((entry) => !entry.isSocket())
  return new Folder(new Map(found.map(({ name }) => [name, load(join(path, name))])))
}

const differences = (path: string, a: Entry | undefined, b: Entry | undefined): ReadonlyArray<string> => {
  if (a instanceof Folder && b instanceof Folder) {
    const names = [...new Set([...a.names.keys(), ...b.names.keys()])]
    return names.flatMap((name) => differences(join(path, name), a.names.get(name), b.names.get(name)))
  }
  const isSame = a instanceof CachedFile && b instanceof CachedFile ? a.content.equals(b.content) : a === b
  // SQLite writes this file through memory, and rebuilds it after a crash.
  return isSame || path.endsWith("-shm") ? [] : [path]
}

export class Disk {
  private readonly root: Entry
  private readonly namings: Array<Naming> = []
  /** The running sync of each thread. */
  private readonly syncs = new Map<string, { readonly entry: Entry | undefined; readonly time: number }>()
  private time = 0

  /** What `folder` contains now counts as durable. */
  constructor(folder: string) {
    this.root = load(folder)
  }

  apply(event: DiskEvent): void {
    if (event.type === "ack") return
    const time = ++this.time
    const { path } = event
    if (event.type === "open" && this.find(path) === undefined) this.name([path, new CachedFile()])
    // A socket has no entry.
    const entry = this.find(path)
    const file = entry instanceof CachedFile ? entry : undefined
    if (event.type === "open") file?.open(time, event.fd, event.flags)
    else if (event.type === "write") file?.write(time, event.fd, event.data, event.at)
    else if (event.type === "truncate") file?.truncate(time, event.size)
    else if (event.type === "mkdir") this.name([path, new Folder()])
    else if (event.type === "unlink") this.name([path, undefined])
    else if (event.type === "link") this.name([event.to, entry])
    else if (event.type === "rename") this.name([path, undefined], [event.to, entry])
    else if (event.type === "syncing") this.syncs.set(event.thread, { entry, time })
    else if (event.type === "synced" || event.type === "sync-failed") this.endSync(event.thread, event.type)
  }

  /** Creates `target` with a state that a power loss at this moment can leave. */
  writeState(target: string, { bytes, names }: Loss, rng: Rng): void {
    const { length } = this.namings
    const least = this.namings.findLastIndex(({ isDurable }) => isDurable) + 1
    const keptInOrder = { all: length, "in-order": least + rng.below(length - least + 1), some: 0, none: 0 }[names]
    const steps = this.namings
      .filter(({ isDurable }, i) => isDurable || i < keptInOrder || (names === "some" && rng.chance(0.5)))
      .flatMap((naming) => naming.steps)
    const writeFolder = (path: string, folder: Folder): void => {
      mkdirSync(path, { mode: 0o700 })
      const kept = new Map<string, Entry | undefined>(folder.initial)
      for (const [parent, name, entry] of steps) if (parent === folder) kept.set(name, entry)
      for (const [name, entry] of kept) write(join(path, name), entry)
    }
    const write = (path: string, entry: Entry | undefined): void => {
      if (entry instanceof Folder) writeFolder(path, entry)
      else if (entry !== undefined) writeFileSync(path, entry.afterLoss(bytes, rng), { mode: 0o600 })
    }
    write(target, this.root)
  }

  /** The paths at which this disk differs from a real folder. */
  differencesFrom(folder: string): ReadonlyArray<string> {
    return differences("", this.root, load(folder))
  }

  private find(path: string): Entry | undefined {
    return path === "" || path === "." ? this.root : this.parentOf(path).names.get(basename(path))
  }

  private parentOf(path: string): Folder {
    const parent = this.find(dirname(path))
    if (parent instanceof Folder) return parent
    throw new Error(`the record has no folder for ${path}`)
  }

  private name(...changes: ReadonlyArray<readonly [path: string, entry: Entry | undefined]>): void {
    const steps: Naming["steps"] = changes.map(([path, entry]) => [this.parentOf(path), basename(path), entry])
    for (const [folder, name, entry] of steps) folder.names.set(name, entry)
    this.namings.push({ time: this.time, isDurable: false, steps })
  }

  private endSync(thread: string, result: "synced" | "sync-failed"): void {
    const sync = this.syncs.get(thread)
    if (sync === undefined) throw new Error(`the record has no start for a sync of thread ${thread}`)
    if (sync.entry instanceof CachedFile) sync.entry.sync(sync.time, result)
    else if (result === "synced") {
      for (const naming of this.namings) {
        naming.isDurable ||= naming.time < sync.time && naming.steps.some(([folder]) => folder === sync.entry)
      }
    }
  }
}
