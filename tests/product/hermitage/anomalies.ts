/**
 * The anomalies that Martin Kleppmann's Hermitage (github.com/ept/hermitage) tests, with the names of Adya's thesis (1999) and of
 * Bailis et al. (2014), and one more for expiry. Each `play` interleaves transactions, and returns true if the anomaly occurred.
 *
 * Cells 1 and 2 begin with the value 1. The others do not exist. The first transaction that commits must always succeed, so that
 * a database which refuses everything does not pass.
 */
import { expect } from "bun:test"
import type { Actor } from "./Actor.ts"

export interface Stage {
  begin(): Promise<Actor>
  /** Reads in a new transaction. */
  read(...ids: Array<number>): Promise<Array<number>>
  /** Gives the cell the value 1 for a while. The returned function lets that time pass. */
  writeExpiring(id: number): Promise<() => Promise<void>>
}

export interface Anomaly {
  /** Where snapshot isolation allows it. Serializable transactions allow none. */
  readonly inSnapshots: "never" | "with counters" | "always"
  readonly play: (stage: Stage) => Promise<boolean>
}

const commits = async (actor: Actor) => expect(await actor.commit()).toBe(true)
const reads = async (actor: Actor, ids, values) => expect(await actor.read(...ids)).toEqual(values)

export const anomalies: Record<string, Anomaly> = {
  "G0, write cycle": {
    inSnapshots: "never",
    play: async ({ begin, read }) => {
      const [a, b] = [await begin(), await begin()]
      await a.write(1, 2)
      void b.write(1, 3)
      await a.write(2, 2)
      await commits(a)
      await b.write(2, 3)
      const last = (await b.commit()) ? 3 : 2
      return (await read(1, 2)).some((value) => value !== last)
    }
  },
  "G1a, aborted read": {
    inSnapshots: "never",
    play: async ({ begin, read }) => {
      const [a, b] = [await begin(), await begin()]
      await a.write(1, 2)
      const during = await b.read(1)
      await a.abort()
      const after = await b.read(1)
      await commits(b)
      return [...during, ...after, ...(await read(1))].some((value) => value !== 1)
    }
  },
  "G1b, intermediate read": {
    inSnapshots: "never",
    play: async ({ begin, read }) => {
      const [a, b] = [await begin(), await begin()]
      await a.write(1, 2)
      const during = await b.read(1)
      await a.write(1, 3)
      await commits(a)
      const after = await b.read(1)
      await commits(b)
      return [...during, ...after, ...(await read(1))].includes(2)
    }
  },
  "G1c, circular information flow": {
    inSnapshots: "never",
    play: async ({ begin }) => {
      const [a, b] = [await begin(), await begin()]
      await a.write(1, 2)
      await b.write(2, 3)
      const seen = [...(await a.read(2)), ...(await b.read(1))]
      await commits(a)
      await b.commit()
      return seen.some((value) => value !== 1)
    }
  },
  "OTV, observed transaction vanishes": {
    inSnapshots: "never",
    play: async ({ begin }) => {
      const a = await begin()
      await a.write(1, 2)
      await a.write(2, 2)
      await commits(a)
      const [b, observer] = [await begin(), await begin()]
      await b.write(1, 3)
      await reads(observer, [1], [2])
      await b.write(2, 3)
      const during = await observer.read(2)
      await commits(b)
      const after = await observer.read(1, 2)
      await commits(observer)
      return [...during, ...after].some((value) => value !== 2)
    }
  },
  "PMP, predicate with many preceders": {
    inSnapshots: "never",
    play: async ({ begin }) => {
      const [a, b] = [await begin(), await begin()]
      await reads(a, [3], [0])
      await b.write(3, 2)
      await commits(b)
      const again = await a.read(3, 4)
      await commits(a)
      return again.some((value) => value !== 0)
    }
  },
  // `add` waits for the other transaction and then uses the newest total, so a snapshot transaction has no conflict.
  "P4, lost update": {
    inSnapshots: "with counters",
    play: async ({ begin }) => {
      const [a, b] = [await begin(), await begin()]
      await reads(a, [1], [1])
      await reads(b, [1], [1])
      await a.write(1, 2)
      void b.write(1, 2)
      await commits(a)
      return b.commit()
    }
  },
  "G-single, read skew": {
    inSnapshots: "never",
    play: async ({ begin }) => {
      const [a, b] = [await begin(), await begin()]
      await reads(a, [1], [1])
      await b.write(1, 2)
      await b.write(2, 2)
      await commits(b)
      const [second] = await a.read(2)
      await commits(a)
      return second !== 1
    }
  },
  "G-single, read skew with a write": {
    inSnapshots: "with counters",
    play: async ({ begin }) => {
      const [a, b] = [await begin(), await begin()]
      await reads(a, [1], [1])
      await b.write(1, 2)
      await b.write(2, 2)
      await commits(b)
      await a.write(2, 0)
      return a.commit()
    }
  },
  "G2-item, write skew": {
    inSnapshots: "always",
    play: async ({ begin }) => {
      const [a, b] = [await begin(), await begin()]
      await reads(a, [1, 2], [1, 1])
      await reads(b, [1, 2], [1, 1])
      await a.write(1, 2)
      await b.write(2, 2)
      await commits(a)
      return b.commit()
    }
  },
  "G2-item, write skew by deletes": {
    inSnapshots: "always",
    play: async ({ begin }) => {
      const [a, b] = [await begin(), await begin()]
      await reads(a, [1, 2], [1, 1])
      await reads(b, [1, 2], [1, 1])
      await a.write(1, 0)
      await b.write(2, 0)
      await commits(a)
      return b.commit()
    }
  },
  "G2, write skew by phantoms": {
    inSnapshots: "always",
    play: async ({ begin }) => {
      const [a, b] = [await begin(), await begin()]
      await reads(a, [3, 4], [0, 0])
      await reads(b, [3, 4], [0, 0])
      await a.write(3, 1)
      await b.write(4, 1)
      await commits(a)
      return b.commit()
    }
  },
  // The observer sees b without a, although a must be before b. Source: Fekete, O'Neil and O'Neil (2004).
  "G2, seen by a read-only transaction": {
    inSnapshots: "always",
    play: async ({ begin, read }) => {
      const [a, b] = [await begin(), await begin()]
      await reads(a, [1, 2], [1, 1])
      await b.write(2, 2)
      await commits(b)
      expect(await read(1, 2)).toEqual([1, 2])
      await a.write(1, 2)
      return a.commit()
    }
  },
  // The observer sees that cell 3 has expired, and nothing of a, which still relies on that cell.
  "a commit relies on data that has expired": {
    inSnapshots: "always",
    play: async ({ begin, read, writeExpiring }) => {
      const expire = await writeExpiring(3)
      const a = await begin()
      await reads(a, [3], [1])
      await expire()
      expect([await read(3), await read(1)]).toEqual([[0], [1]])
      await a.write(1, 2)
      return a.commit()
    }
  },
  // No anomaly, but the opposite mistake: a conflict where the transactions have nothing in common.
  "a needless conflict": {
    inSnapshots: "never",
    play: async ({ begin }) => {
      const [a, b] = [await begin(), await begin()]
      await reads(a, [1], [1])
      await reads(b, [1], [1])
      await reads(b, [4], [0])
      await a.write(3, 1)
      await b.write(2, 2)
      await commits(a)
      return !(await b.commit())
    }
  }
}
