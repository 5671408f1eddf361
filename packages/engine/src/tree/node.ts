/**
 * The nodes of the tree, and the search within a node. Nodes are plain records, and a tree changes the nodes that it
 * owns in place.
 *
 * For each key, a node also stores its head: the six bytes after the common prefix of the node's keys, as one number. A
 * search compares heads, and compares whole keys only if the heads are equal. Reading every compared key would take
 * three times as long once the tree is larger than the CPU caches.
 */

/**
 * Maximum number of entries of a leaf and of children of an inner node. Sizes from 32 to 128 are equally fast; with larger
 * nodes a write after a snapshot copies more.
 */
export const nodeSizeMax = 64

interface Keyed {
  readonly edit: Edit
  keys: Array<Uint8Array>
  /** `headOf(keys[i], skip)`, at the same positions. */
  heads: Array<number>
  /** Length of a common prefix of all keys, not necessarily the longest. Ignores the first key of an inner node. */
  skip: number
  count: number
  bytes: number
}

export interface Leaf extends Keyed {
  readonly leaf: true
  values: Array<Uint8Array>
}

/** `keys[0]` and `heads[0]` are not used: the first child has no lower bound. */
export interface Inner extends Keyed {
  readonly leaf: false
  children: Array<Node>
}

export type Node = Leaf | Inner

/** Identifies the tree that may change a node in place; compared by identity. */
export type Edit = { readonly edit: true }

export const emptyBytes = new Uint8Array(0)

/** Compares by unsigned bytes; a prefix is smaller. Faster than `Buffer.compare`, which is a native call. */
export const compareBytes = (a: Uint8Array, b: Uint8Array): number => compareFrom(a, b, 0)

const compareFrom = (a: Uint8Array, b: Uint8Array, from: number): number => {
  const length = Math.min(a.length, b.length)
  for (let i = from; i < length; i++) {
    const difference = a[i]! - b[i]!
    if (difference !== 0) return difference
  }
  return a.length - b.length
}

export const equalBytes = (a: Uint8Array, b: Uint8Array): boolean => {
  if (a.length !== b.length) return false
  for (let i = a.length - 1; i >= 0; i--) if (a[i] !== b[i]) return false
  return true
}

/**
 * Returns the six bytes from `skip` on as a number, padded with zeros. A smaller head means a smaller key. If two heads
 * are equal, the whole keys must be compared.
 */
export const headOf = (key: Uint8Array, skip: number): number => {
  if (key.length >= skip + 6) {
    return (
      ((key[skip]! << 8) | key[skip + 1]!) * 0x1_0000_0000 +
      (((key[skip + 2]! << 24) | (key[skip + 3]! << 16) | (key[skip + 4]! << 8) | key[skip + 5]!) >>> 0)
    )
  }
  let head = 0
  for (let i = skip; i < skip + 6; i++) head = head * 256 + (i < key.length ? key[i]! : 0)
  return head
}

/** Compares the first `skip` bytes of `key` with those of `other`, which has at least `skip` bytes. */
const comparePrefix = (key: Uint8Array, other: Uint8Array, skip: number): number => {
  for (let i = 0; i < skip; i++) {
    if (i >= key.length) return -1
    const difference = key[i]! - other[i]!
    if (difference !== 0) return difference
  }
  return 0
}

/**
 * Returns the position of the first key from position `first` on that is > `key`, or ≥ `key` with `orEqual`. `shared`
 * is the prefix length that needs no comparison (see `sharedBelow`).
 */
const search = (node: Node, key: Uint8Array, first: number, orEqual: boolean, shared: number): number => {
  const { heads, keys, skip } = node
  const end = heads.length
  if (first >= end) return end
  const prefix = skip <= shared && skip <= key.length ? 0 : comparePrefix(key, keys[first]!, skip)
  if (prefix !== 0) return prefix < 0 ? first : end
  const head = headOf(key, skip)
  let low = first
  let high = end
  while (low < high) {
    const middle = (low + high) >>> 1
    if (heads[middle]! < head) low = middle + 1
    else high = middle
  }
  if (low === end || heads[low] !== head) return low
  // Compare whole keys where the heads are equal, and try the first such key before the binary search. Usually it is
  // the only one, and a new version of a transactional key sorts before all its older versions.
  const order = compareFrom(keys[low]!, key, skip)
  if (order > 0 || (order === 0 && orEqual)) return low
  high = ++low
  while (high < end && heads[high] === head) high++
  while (low < high) {
    const middle = (low + high) >>> 1
    const order = compareFrom(keys[middle]!, key, skip)
    if (order < 0 || (order === 0 && !orEqual)) low = middle + 1
    else high = middle
  }
  return low
}

/** Position of the first key of a leaf that is ≥ `key`. */
export const lowerBound = (leaf: Leaf, key: Uint8Array, shared = 0): number => search(leaf, key, 0, true, shared)

/** Position of the child that may hold `key`: the last one whose lower bound is ≤ `key`. */
export const childIndex = (node: Inner, key: Uint8Array, shared = 0): number => search(node, key, 1, false, shared) - 1

/**
 * Returns the length of the prefix that all keys between the bounds of child `index` have in common. `shared` is the
 * same length for the parent. A search in the child can skip these bytes, and so need not read one of the child's keys,
 * which is the slowest part of a search in a large tree.
 */
export const sharedBelow = ({ heads, skip }: Inner, index: number, shared: number): number => {
  if (index === 0 || index + 1 === heads.length) return shared
  const low = heads[index]!
  const high = heads[index + 1]!
  const first = Math.floor(low / 0x1_0000_0000) ^ Math.floor(high / 0x1_0000_0000)
  if (first !== 0) return Math.max(shared, first < 256 ? skip + 1 : skip)
  return skip + 2 + (Math.clz32(low ^ high) >>> 3)
}

/** Computes prefix and heads again, after keys were removed or added. */
export const rehead = (node: Node): void => {
  const keys = node.keys
  const first = node.leaf ? 0 : 1
  let skip = 0
  if (keys.length > first) {
    // Keys are sorted, so the common prefix of the first and the last is common to all.
    const low = keys[first]!
    const high = keys[keys.length - 1]!
    const length = Math.min(low.length, high.length)
    while (skip < length && low[skip] === high[skip]) skip++
    // A single key would be its own common prefix. Shorten the prefix by six bytes, so that it often stays valid when
    // the next key is added.
    if (keys.length === first + 1) skip = Math.max(0, skip - 6)
  }
  node.skip = skip
  const heads: Array<number> = []
  for (let i = 0; i < keys.length; i++) heads.push(i < first ? 0 : headOf(keys[i]!, skip))
  node.heads = heads
}

/**
 * Inserts a key at position `at`. The caller inserts the value or child. `shared` is the prefix length that needs no
 * comparison (see `sharedBelow`).
 */
export const insertKey = (node: Node, at: number, key: Uint8Array, shared = 0): void => {
  const first = node.leaf ? 0 : 1
  const other = node.keys[first]
  const fits =
    other !== undefined &&
    key.length >= node.skip &&
    (node.skip <= shared || comparePrefix(key, other, node.skip) === 0)
  node.keys.splice(at, 0, key)
  if (fits) node.heads.splice(at, 0, headOf(key, node.skip))
  else rehead(node)
}

export const removeKey = (node: Node, at: number): void => {
  node.keys.splice(at, 1)
  node.heads.splice(at, 1)
}

export const newEdit = (): Edit => ({ edit: true })

export const emptyLeaf = (edit: Edit): Leaf => makeLeaf(edit, [], [], 0)

export const makeLeaf = (edit: Edit, keys: Array<Uint8Array>, values: Array<Uint8Array>, bytes: number): Leaf => {
  const leaf: Leaf = { leaf: true, edit, keys, heads: [], skip: 0, values, count: keys.length, bytes }
  rehead(leaf)
  return leaf
}

export const makeInner = (edit: Edit, keys: Array<Uint8Array>, children: Array<Node>): Inner => {
  const inner: Inner = { leaf: false, edit, keys, heads: [], skip: 0, children, count: 0, bytes: 0 }
  for (const child of children) {
    inner.count += child.count
    inner.bytes += child.bytes
  }
  rehead(inner)
  return inner
}

export const ownLeaf = (node: Leaf, edit: Edit): Leaf =>
  node.edit === edit
    ? node
    : {
        leaf: true,
        edit,
        keys: node.keys.slice(),
        heads: node.heads.slice(),
        skip: node.skip,
        values: node.values.slice(),
        count: node.count,
        bytes: node.bytes
      }

export const ownInner = (node: Inner, edit: Edit): Inner =>
  node.edit === edit
    ? node
    : {
        leaf: false,
        edit,
        keys: node.keys.slice(),
        heads: node.heads.slice(),
        skip: node.skip,
        children: node.children.slice(),
        count: node.count,
        bytes: node.bytes
      }
