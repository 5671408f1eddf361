/** What every archive promises. `open` returns a new, empty archive. */
import { expect, test } from "bun:test"
import { Deferred, Effect, Fiber, Stream } from "effect"
import type { Archive } from "../../src/archive/Archive.ts"
import { checkConditions } from "../../src/archive/checkConditions.ts"
import { readWhole } from "../../src/archive/chunks.ts"
import { within } from "../../src/archive/within.ts"

export const run = Effect.runPromise
export const failureOf = (effect) => run(Effect.flip(effect))
export const bytes = (text: string) => Buffer.from(text)
export const textOf = async (archive: Archive, name: string) => {
  const content = await run(readWhole(archive, name))
  return content && Buffer.from(content).toString()
}
export const namesOf = async (archive: Archive, prefix = "", options?) =>
  (await run(Stream.runCollect(archive.list(prefix, options)))).map(({ name }) => name)

/** No two aligned words are equal, so bytes at a wrong place show. */
export const pattern = (length: number): Buffer => {
  const words = new Uint32Array(Math.ceil(length / 4))
  for (let at = 0; at < words.length; at++) words[at] = at
  return Buffer.from(words.buffer, 0, length)
}

/** The source uses one buffer for all pieces, as the interface allows. */
export const inPieces = (content: Uint8Array, pieceBytes: number) => {
  const buffer = Buffer.alloc(pieceBytes)
  let at = 0
  return Effect.sync(() => {
    const piece = content.subarray(at, at + pieceBytes)
    at += piece.length
    buffer.fill(0xee).set(piece)
    return piece.length === 0 ? undefined : buffer.subarray(0, piece.length)
  })
}

/** Gives `first`, and then runs `next`. */
export const after = (first: Uint8Array, next) => {
  const pieces = [first]
  return Effect.suspend(() => (pieces.length > 0 ? Effect.succeed(pieces.pop()) : next))
}

export const archiveContract = (open: () => Archive | Promise<Archive>, largeBytes: number): void => {
  const timeoutMs = 60_000
  const promise = (title: string, body: (archive: Archive) => Promise<void>) =>
    test(title, async () => body(await open()), timeoutMs)

  promise("an object is created once, and is absent after its deletion", async (archive) => {
    expect(await textOf(archive, "a/b")).toBeUndefined()
    expect(await namesOf(archive)).toEqual([])
    await run(archive.delete("a/b"))
    expect(await run(archive.create("a/b", bytes("first")))).toBe("created")
    expect(await run(archive.create("a/b", bytes("second")))).toBe("exists")
    expect(await textOf(archive, "a/b")).toBe("first")
    expect([await textOf(archive, "a"), await textOf(archive, "a/b/c")]).toEqual([undefined, undefined])
    await run(archive.delete("a/b"))
    expect(await textOf(archive, "a/b")).toBeUndefined()
    expect(await run(archive.create("a/b", bytes("third")))).toBe("created")
  })

  promise("an empty object is not an absent one", async (archive) => {
    await run(archive.create("whole", bytes("")))
    await run(archive.create("pieces", after(bytes(""), Effect.undefined)))
    expect([await textOf(archive, "whole"), await textOf(archive, "pieces")]).toEqual(["", ""])
  })

  promise("concurrent creations of a name have one winner", async (archive) => {
    const writers = ["0", "1", "2", "3", "4", "5"]
    const outcomes = await Promise.all(writers.map((one) => run(archive.create("log/1", bytes(one)))))
    expect(outcomes.filter((outcome) => outcome === "created")).toHaveLength(1)
    expect(await textOf(archive, "log/1")).toBe(writers[outcomes.indexOf("created")])
  })

  promise("a large object arrives whole, and is not overwritten", async (archive) => {
    const content = pattern(largeBytes)
    expect(await run(archive.create("large", inPieces(content, 300_007)))).toBe("created")
    expect(await run(archive.create("large", Buffer.alloc(largeBytes)))).toBe("exists")
    expect(await run(archive.create("large", Buffer.alloc(largeBytes >> 2)))).toBe("exists")
    expect(content.equals(await run(readWhole(archive, "large")))).toBe(true)
  })

  promise("a creation whose source fails or is interrupted leaves no object", async (archive) => {
    const half = pattern(largeBytes >> 1)
    expect(await failureOf(archive.create("a", after(half, Effect.fail("no source"))))).toBe("no source")
    const reached = Deferred.makeUnsafe<void>()
    const stalled = Effect.andThen(Deferred.succeed(reached, undefined), Effect.never)
    const creating = Effect.runFork(archive.create("b", after(half, stalled)))
    await run(Deferred.await(reached))
    expect(await namesOf(archive)).toEqual([])
    await run(Fiber.interrupt(creating))
    await run(archive.removeUnfinished("", 0))
    expect([await textOf(archive, "a"), await textOf(archive, "b")]).toEqual([undefined, undefined])
  })

  promise("a list is in the order of bytes, and obeys prefix, position and limit", async (archive) => {
    const names = ["a-b", "a.b", "a/b", "a/c/d", "a/c/e", "a0", "b/1", "\uff5e", "\u{1f420}"]
    for (const name of [...names.toReversed(), ".hidden", "a/.hidden"]) await run(archive.create(name, bytes("x")))
    expect(await namesOf(archive)).toEqual(names)
    expect(await namesOf(archive, "a/")).toEqual(["a/b", "a/c/d", "a/c/e"])
    expect(await namesOf(archive, "a/c")).toEqual(["a/c/d", "a/c/e"])
    expect(await namesOf(archive, "none/")).toEqual([])
    for (const [at, name] of names.entries()) {
      expect(await namesOf(archive, "", { after: name, limit: 2 })).toEqual(names.slice(at + 1, at + 3))
    }
    expect(await namesOf(archive, "a/", { after: "a/c" })).toEqual(["a/c/d", "a/c/e"])
    expect(await namesOf(archive, "b/", { after: "a" })).toEqual(["b/1"])
    expect(await namesOf(archive, "a/", { after: "b" })).toEqual([])
    expect(await namesOf(within(archive, "a"), "c/", { after: "c/d" })).toEqual(["c/e"])
  })

  promise("names keep the characters that URLs and XML escape", async (archive) => {
    const names = ["a b", "a%20b", "a&amp;<b>", "a'(!)*\"", "a+b", "a=b?c#d", "é"].map((name) => `x y+/${name}`)
    for (const name of names) await run(archive.create(name, bytes(name)))
    expect(await namesOf(archive, "x y+/")).toEqual(names)
    expect(await namesOf(archive, "x y+/", { after: "x y+/a+b" })).toEqual(names.slice(5))
    for (const name of names) expect(await textOf(archive, name)).toBe(name)
  })

  promise("a name that could lead out of the archive is refused", async (archive) => {
    for (const name of ["../a", "a/../../b", "/a", "a//b", "a\\b", "a\0"]) {
      const calls = [archive.create(name, bytes("x")), readWhole(archive, name), archive.delete(name)]
      for (const call of [...calls, Stream.runDrain(archive.list(name))]) {
        expect((await failureOf(call)).reason).toBe("invalid")
      }
    }
  })

  promise("the check of conditions passes, also twice at once", async (archive) => {
    await Promise.all([run(checkConditions(archive)), run(checkConditions(archive))])
    expect(await namesOf(archive)).toEqual([])
  })
}
