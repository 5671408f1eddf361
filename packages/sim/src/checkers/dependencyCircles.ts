/**
 * Finds circles of dependencies between transactions that contradict an isolation level.
 *
 * Serializability allows no circle, so each transaction is one vertex of a graph. Snapshot isolation allows a circle that has two
 * `rw` in a row. There each transaction is two vertices: reached by `rw`, or in another way. From the first vertex no `rw` continues.
 * In both cases, every closed path in the graph is a forbidden circle.
 */
import type { Isolation } from "@reefkv/client"

export interface Dependency<Txn> {
  /** See isolation.ts. */
  readonly type: "ww" | "wr" | "rt" | "rw"
  readonly from: Txn
  readonly to: Txn
  /** What shows it, as the end of a sentence about `from`. */
  readonly why: string
}

interface Vertex<Txn> {
  readonly next: Array<{ readonly to: Vertex<Txn>; readonly by: Dependency<Txn> }>
  /** Number of paths that arrive here. */
  arriving: number
}

/** The shortest one, from an arbitrary transaction of it back to that transaction. */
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

/** Without the vertices that no circle can reach. Source: Kahn's topological sorting. */
const verticesOnCircles = <Txn>(vertices: ReadonlyArray<Vertex<Txn>>): ReadonlyArray<Vertex<Txn>> => {
  const free = vertices.filter(({ arriving }) => arriving === 0)
  for (let vertex = free.pop(); vertex !== undefined; vertex = free.pop()) {
    for (const { to } of vertex.next) if (--to.arriving === 0) free.push(to)
  }
  return vertices.filter(({ arriving }) => arriving > 0)
}

/** Breadth first. Undefined if there is no path shorter than `max`. */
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

/** Real time is transitive: several steps of it in a row are one. */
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
