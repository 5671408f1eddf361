/**
 * A storage engine: all data is in an immutable tree in memory, and each write is appended to a log file.
 * Run a cluster on it with `bun start --engine ./examples/engine/logEngine.ts`. docs/engines.md explains the contract.
 */
import { createHash } from "node:crypto"
import * as fs from "node:fs"
import { dirname, join } from "node:path"
import { promisify } from "node:util"
import { defineEngine, type EngineChange, type EngineReader, type PlainEngine } from "reefkv/engine"

/** Latin-1 strings sort like their bytes, compare faster, and take less memory than small arrays. */
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1")
const bytesOf = (text: string): Buffer => Buffer.from(text, "latin1")

interface Entry {
  readonly key: string
  readonly value: string
  readonly priority: number
}
/** A treap: a search tree that random priorities keep balanced. A change copies its path, so an old root is a snapshot. */
type Tree = (Entry & { readonly left: Tree; readonly right: Tree; readonly bytes: number }) | undefined

const node = ({ key, priority, value }: Entry, left: Tree, right: Tree): Tree => {
  const bytes = changeHeadBytes + key.length + value.length + (left?.bytes ?? 0) + (right?.bytes ?? 0)
  return { key, value, priority, left, right, bytes }
}

/** The keys below `key`, and the others. */
const split = (tree: Tree, key: string): [Tree, Tree] => {
  if (tree === undefined) return [undefined, undefined]
  const isBelow = tree.key < key
  const [low, high] = split(isBelow ? tree.right : tree.left, key)
  return isBelow ? [node(tree, tree.left, low), high] : [low, node(tree, high, tree.right)]
}

const merge = (low: Tree, high: Tree): Tree => {
  if (low === undefined || high === undefined) return low ?? high
  if (low.priority > high.priority) return node(low, low.left, merge(low.right, high))
  return node(high, merge(low, high.left), high.right)
}

const apply = (tree: Tree, change: EngineChange): Tree => {
  const key = textOf(change.type === "deleteRange" ? change.start : change.key)
  const [low, rest] = split(tree, key)
  const [, high] = split(rest, change.type === "deleteRange" ? textOf(change.end) : `${key}\0`)
  if (change.type !== "put") return merge(low, high)
  const entry = node({ key, value: textOf(change.value), priority: Math.random() }, undefined, undefined)
  return merge(merge(low, entry), high)
}

/** Without `end`, up to the last key. */
function* walk(tree: Tree, start = "", end?: string, reverse = false): Generator<[Buffer, Buffer]> {
  const path: Array<NonNullable<Tree>> = []
  while (tree !== undefined || path.length > 0) {
    if (tree === undefined) {
      const next = path.pop()!
      yield [bytesOf(next.key), bytesOf(next.value)]
      tree = reverse ? next.left : next.right
    } else if (tree.key < start) tree = tree.right
    else if (end !== undefined && tree.key >= end) tree = tree.left
    else {
      path.push(tree)
      tree = reverse ? tree.right : tree.left
    }
  }
}

const readerOf = (root: Tree): EngineReader => ({
  get: (bytes) => {
    const key = textOf(bytes)
    let tree = root
    while (tree !== undefined && tree.key !== key) tree = key < tree.key ? tree.left : tree.right
    return tree && bytesOf(tree.value)
  },
  scan: ({ end, reverse, start }) => walk(root, textOf(start), textOf(end), reverse)
})

// The file is a header and changes. The header has the length and the SHA-256 of the synced changes, and what follows those is
// ignored. So a crash leaves the state of a sync, and damage is never taken for a torn write. A disk writes one sector atomically.
const lengthBytes = 6
const headerBytes = lengthBytes + 32
/** A change is its type, the lengths of its two parts, and the parts. */
const changeHeadBytes = 9
const types = ["put", "delete", "deleteRange"] as const
/** The log is rewritten when it exceeds twice the data by this much. */
const slackBytes = 4 * 1024 * 1024

const encode = (change: EngineChange): Buffer => {
  const first = change.type === "deleteRange" ? change.start : change.key
  const second = change.type === "put" ? change.value : change.type === "delete" ? Buffer.alloc(0) : change.end
  const head = Buffer.allocUnsafe(changeHeadBytes)
  head.writeUInt8(types.indexOf(change.type))
  head.writeUInt32LE(first.length, 1)
  head.writeUInt32LE(second.length, 5)
  return Buffer.concat([head, first, second])
}

function* decode(log: Buffer): Generator<EngineChange> {
  for (let at = 0; at < log.length;) {
    const type = types[log.readUInt8(at)]!
    const middle = at + changeHeadBytes + log.readUInt32LE(at + 1)
    const end = middle + log.readUInt32LE(at + 5)
    const [first, second] = [log.subarray(at + changeHeadBytes, middle), log.subarray(middle, end)]
    yield type === "deleteRange" ? { type, start: first, end: second } : { type, key: first, value: second }
    at = end
  }
}

const headerOf = (length: number, digest: Buffer): Buffer => {
  const header = Buffer.concat([Buffer.alloc(lengthBytes), digest])
  header.writeUIntLE(length, 0, lengthBytes)
  return header
}

const writeAt = (file: number, bytes: Buffer, position: number): void => {
  for (let done = 0; done < bytes.length;) done += fs.writeSync(file, bytes, done, bytes.length - done, position + done)
}

/** Replaces the file atomically by one with only the entries of the tree. Returns its changes. */
const rewrite = (path: string, tree: Tree): Buffer => {
  const log = Buffer.concat(Array.from(walk(tree), ([key, value]) => encode({ type: "put", key, value })))
  const header = headerOf(log.length, createHash("sha256").update(log).digest())
  fs.writeFileSync(`${path}.new`, Buffer.concat([header, log]))
  syncPath(`${path}.new`, "r+")
  fs.renameSync(`${path}.new`, path)
  // Windows cannot sync a directory.
  if (process.platform !== "win32") syncPath(dirname(path), "r")
  return log
}

const syncPath = (path: string, flags: string): void => {
  const file = fs.openSync(path, flags)
  try {
    fs.fsyncSync(file)
  } finally {
    fs.closeSync(file)
  }
}

const openLog = (path: string): PlainEngine => {
  if (!fs.existsSync(path)) rewrite(path, undefined)
  const stored = fs.readFileSync(path)
  let length = stored.length < headerBytes ? 0 : stored.readUIntLE(0, lengthBytes)
  const synced = stored.subarray(headerBytes, headerBytes + length)
  let hash = createHash("sha256").update(synced)
  if (!headerOf(synced.length, hash.copy().digest()).equals(stored.subarray(0, headerBytes)))
    throw new Error(`${path} is corrupt: its checksum does not match`)
  let root: Tree
  for (const change of decode(synced)) root = apply(root, change)
  let file = fs.openSync(path, "r+")

  return {
    get: (key) => readerOf(root).get(key),
    scan: (range) => readerOf(root).scan(range),
    snapshot: () => readerOf(root),
    write: (changes) => {
      const bytes = Buffer.concat(changes.map(encode))
      writeAt(file, bytes, headerBytes + length)
      length += bytes.length
      hash.update(bytes)
      root = changes.reduce(apply, root)
    },
    sync: async () => {
      if (length > 2 * (root?.bytes ?? 0) + slackBytes) {
        const log = rewrite(path, root)
        const old = file
        file = fs.openSync(path, "r+")
        length = log.length
        hash = createHash("sha256").update(log)
        return fs.closeSync(old)
      }
      // The header is made first, because writes continue during the wait.
      const header = headerOf(length, hash.copy().digest())
      await promisify(fs.fdatasync)(file)
      writeAt(file, header, 0)
      await promisify(fs.fdatasync)(file)
    },
    close: () => fs.closeSync(file)
  }
}

export const engineFactory = defineEngine({
  kind: "log",
  durable: true,
  open: ({ directory }) => openLog(join(directory, "data.log"))
})
