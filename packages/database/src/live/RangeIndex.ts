/**
 * Finds the ranges that contain a key, in logarithmic time for each range found. It is an interval tree: a treap that is
 * sorted by the starts of the ranges, in which each node knows the highest end below it.
 */

/** `[start, end)`. Keys are strings with one character for each byte, so they compare as their bytes do. */
export interface Interval {
  readonly start: string
  readonly end: string
}

export interface RangeNode<Owner> extends Interval {
  readonly owner: Owner
  /** Orders the nodes that have the same start. */
  readonly id: number
  readonly priority: number
  highestEnd: string
  left: Tree<Owner>
  right: Tree<Owner>
}
type Tree<Owner> = RangeNode<Owner> | undefined

export class RangeIndex<Owner> {
  private root: Tree<Owner>
  private lastId = 0

  /** Adds a range, and returns its node, which `delete` takes. */
  add({ end, start }: Interval, owner: Owner): RangeNode<Owner> {
    const id = ++this.lastId
    const node = { start, end, owner, id, priority: scrambled(id), highestEnd: end, left: undefined, right: undefined }
    const [before, after] = split(this.root, node)
    this.root = merge(merge(before, node), after)
    return node
  }

  delete(node: RangeNode<Owner>): void {
    this.root = without(this.root, node)
  }

  /** Returns the owners of the ranges that contain the key. An owner occurs once for each such range. */
  ownersOf(key: string): Array<Owner> {
    const owners: Array<Owner> = []
    const visit = (tree: Tree<Owner>): void => {
      for (let node = tree; node !== undefined && key < node.highestEnd; node = node.right) {
        visit(node.left)
        if (key < node.start) return
        if (key < node.end) owners.push(node.owner)
      }
    }
    visit(this.root)
    return owners
  }
}

/**
 * Hashes an id into a priority. A treap is balanced if its priorities look random, and a hash achieves that while
 * keeping simulations repeatable.
 */
const scrambled = (id: number): number => {
  const once = Math.imul(id ^ (id >>> 16), 0x85ebca6b)
  const twice = Math.imul(once ^ (once >>> 13), 0xc2b2ae35)
  return twice ^ (twice >>> 16)
}

const isBefore = <Owner>(a: RangeNode<Owner>, b: RangeNode<Owner>): boolean =>
  a.start === b.start ? a.id < b.id : a.start < b.start

const withChildren = <Owner>(node: RangeNode<Owner>, left: Tree<Owner>, right: Tree<Owner>): RangeNode<Owner> => {
  node.left = left
  node.right = right
  node.highestEnd = node.end
  if (left !== undefined && left.highestEnd > node.highestEnd) node.highestEnd = left.highestEnd
  if (right !== undefined && right.highestEnd > node.highestEnd) node.highestEnd = right.highestEnd
  return node
}

/** Splits a tree into the nodes before `at` and the remaining nodes. */
const split = <Owner>(tree: Tree<Owner>, at: RangeNode<Owner>): readonly [Tree<Owner>, Tree<Owner>] => {
  if (tree === undefined) return [undefined, undefined]
  if (isBefore(tree, at)) {
    const [before, after] = split(tree.right, at)
    return [withChildren(tree, tree.left, before), after]
  }
  const [before, after] = split(tree.left, at)
  return [before, withChildren(tree, after, tree.right)]
}

/** Joins two trees. All nodes of `first` must sort before all nodes of `second`. */
const merge = <Owner>(first: Tree<Owner>, second: Tree<Owner>): Tree<Owner> => {
  if (first === undefined || second === undefined) return first ?? second
  return first.priority > second.priority
    ? withChildren(first, first.left, merge(first.right, second))
    : withChildren(second, merge(first, second.left), second.right)
}

const without = <Owner>(tree: Tree<Owner>, node: RangeNode<Owner>): Tree<Owner> => {
  if (tree === undefined) return undefined
  if (tree === node) return merge(node.left, node.right)
  return isBefore(node, tree)
    ? withChildren(tree, without(tree.left, node), tree.right)
    : withChildren(tree, tree.left, without(tree.right, node))
}
