/**
 * Finds cycles of dependencies between transactions that violate an isolation level. The dependencies are turned into a
 * graph in which every cycle is a violation.
 *
 * Serializability allows no cycle, so each transaction is one vertex. Snapshot isolation allows a cycle with two
 * consecutive `rw` dependencies. To exclude such cycles, each transaction becomes two vertices: one for incoming `rw`
 * edges, and one for all other incoming edges. The first of these vertices has no outgoing `rw` edges.
 */
import type { Isolation } from "@reefkv/client"

export interface Dependency<Txn> {
  /** See isolation.ts. */
  readonly type: "ww" | "wr" | "rt" | "rw"
  readonly from: Txn
  readonly to: Txn
  /** The evidence for the dependency, phrased to complete a sentence whose subject is `from`. */
  readonly why: string
}

interface Vertex<Txn> {
  readonly next: Array<{ readonly to: Vertex<Txn>; readonly by: Dependency<Txn> }>
  /** The number of incoming edges. */
  arriving: number
}

/** Returns the shortest forbidden cycle, starting at any of its transactions, or undefined if there is none. */
export const shortestCircle = <Txn>(
  dependencies: ReadonlyArray<Dependency<Txn>>,
  isolation: Isolation
): ReadonlyArray<Dependency<Txn>> | undefined => {
  let shortest: ReadonlyArray<Dependency<Txn>> | undefined
  for (const vertex of verticesOnCircles(verticesOf(dependencies, isolation))) {
    const path = pathBackTo(vertex, shortest?.length ?? Number.POSITIVE_INFINITY)
    if (path !== undefined) shortest = path
  }
  return shortest && joined(shortest)
}

const verticesOf = <Txn>(
  dependencies: ReadonlyArray<Dependency<Txn>>,
  isolation: Isolation
): ReadonlyArray<Vertex<Txn>> => {
  const vertices = new Map<Txn, { readonly byRead: Vertex<Txn>; readonly otherwise: Vertex<Txn> }>()
  const of = (txn: Txn) => {
    const known = vertices.get(txn)
    if (known !== undefined) return known
    const made = { byRead: { next: [], arriving: 0 }, otherwise: { next: [], arriving: 0 } }
    vertices.set(txn, made)
    return made
  }
  const connect = (from: Vertex<Txn>, to: Vertex<Txn>, by: Dependency<Txn>): void => {
    from.next.push({ to, by })
    to.arriving++
  }
  for (const by of dependencies) {
    const from = of(by.from)
    const to = of(by.to)
    if (isolation === "serializable") connect(from.otherwise, to.otherwise, by)
    else if (by.type === "rw") connect(from.otherwise, to.byRead, by)
    else {
      connect(from.otherwise, to.otherwise, by)
      connect(from.byRead, to.otherwise, by)
    }
  }
  return [...vertices.values()].flatMap(({ byRead, otherwise }) => [byRead, otherwise])
}

/** Removes the vertices that are not reachable from any cycle, using Kahn's topological sort. */
const verticesOnCircles = <Txn>(vertices: ReadonlyArray<Vertex<Txn>>): ReadonlyArray<Vertex<Txn>> => {
  const free = vertices.filter(({ arriving }) => arriving === 0)
  for (let vertex = free.pop(); vertex !== undefined; vertex = free.pop()) {
    for (const { to } of vertex.next) if (--to.arriving === 0) free.push(to)
  }
  return vertices.filter(({ arriving }) => arriving > 0)
}

/**
 * Finds the shortest cycle through `start` by breadth-first search. Returns undefined if no such cycle is shorter than
 * `max`.
 */
const pathBackTo = <Txn>(start: Vertex<Txn>, max: number): ReadonlyArray<Dependency<Txn>> | undefined => {
  const reached = new Map<Vertex<Txn>, { readonly from: Vertex<Txn>; readonly by: Dependency<Txn> }>()
  let edge = [start]
  for (let length = 1; length < max && edge.length > 0; length++) {
    const further: typeof edge = []
    for (const from of edge) {
      for (const { by, to } of from.next) {
        if (reached.has(to)) continue
        reached.set(to, { from, by })
        further.push(to)
      }
    }
    if (reached.has(start)) break
    edge = further
  }
  const path: Array<Dependency<Txn>> = []
  for (let at = reached.get(start); at !== undefined; at = at.from === start ? undefined : reached.get(at.from)) {
    path.unshift(at.by)
  }
  return path.length === 0 ? undefined : path
}

/**
 * Collapses consecutive real-time (`rt`) dependencies into one, which is valid because real-time order is transitive.
 */
const joined = <Txn>(path: ReadonlyArray<Dependency<Txn>>): ReadonlyArray<Dependency<Txn>> => {
  const offset = path.findIndex(({ type }) => type !== "rt")
  const circle: Array<Dependency<Txn>> = []
  for (const one of [...path.slice(offset), ...path.slice(0, offset)]) {
    const last = circle.at(-1)
    if (last?.type === "rt" && one.type === "rt") circle[circle.length - 1] = { ...last, to: one.to }
    else circle.push(one)
  }
  return circle
}
