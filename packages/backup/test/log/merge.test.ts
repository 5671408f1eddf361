import { expect, test } from "bun:test"
import { Effect, Exit, Logger } from "effect"
import type { Archive } from "../../src/archive/Archive.ts"
import { makeMemoryArchive } from "../../src/archive/memory.ts"
import { encodeLogObject, type LogObject } from "../../src/log/LogObject.ts"
import { openLogReader } from "../../src/log/LogReader.ts"
import { mergedName } from "../../src/log/mergedObjects.ts"
import { findLastNumber, findMissing, logName } from "../../src/log/readLog.ts"
import { mergeBlock } from "../../src/writer/mergeBlock.ts"

const run = Effect.runPromise
const objects: Array<LogObject> = []
const objectOf = (number: number, run: string) => {
  const to = BigInt(number)
  const changes = [{ commitTs: to, key: Uint8Array.of(number), value: new TextEncoder().encode(run) }]
  const fields = { number, run, log: "l", cluster: "7", previous: objects[number - 2]?.sha256 ?? "", from: to - 1n, to }
  const more = { logBytes: 0, baseLogBytes: 0, catalogAt: 1, ...(number === 9 && { catalog: [] }) }
  const { bytes, head } = Effect.runSync(encodeLogObject({ ...fields, ...more }, changes))
  return { bytes, object: { ...head, changes, rawChanges: [] } }
}
const singles = new Map<string, Uint8Array>()
for (let number = 1; number <= 14; number++) {
  const { bytes, object } = objectOf(number, number < 4 ? "a" : "b")
  objects.push(object)
  singles.set(logName(number), bytes)
}
const last = objects.at(-1)!
const block = { first: 1, last: 12 }
const stray = objectOf(7, "stale").bytes
const mergedNames = [...[1, 4, 9, 13, 14].map(logName), mergedName(block)]

const newArchive = () => makeMemoryArchive({ objects: new Map(singles) })
const merge = (archive: Archive) => mergeBlock(archive, { last, bases: [] }, block, {})
/** Each object, or the message of its error. */
const readAll = (archive: Archive, options = {}) =>
  Effect.flatMap(openLogReader(archive, 1, last, options), (next) =>
    Effect.forEach(objects, () => Effect.catch(next, ({ message }) => Effect.succeed(message)))
  ).pipe(Effect.scoped, run)

/** Runs `before` with the number of each request that is no list. */
const stepping = (archive: Archive, before: (step: number) => Effect.Effect<unknown>): Archive => {
  let step = 0
  const wait = Effect.suspend(() => before(step++))
  return {
    ...archive,
    read: (name) => Effect.andThen(wait, archive.read(name)),
    create: (name, content) => Effect.andThen(wait, archive.create(name, content)),
    delete: (name) => Effect.andThen(wait, archive.delete(name))
  }
}

test("after a crash at each step the log is whole, and the next merge leaves only fences and catalogs", async () => {
  for (let crashAt = 0, isDone = false; !isDone; crashAt++) {
    const archive = newArchive()
    const dying = stepping(archive, (step) => (step >= crashAt ? Effect.die("killed") : Effect.void))
    isDone = Exit.isSuccess(await Effect.runPromiseExit(merge(dying)))
    expect(await readAll(archive)).toEqual(objects)
    expect(await run(findMissing(archive, 1, 20))).toBe(15)
    await run(merge(archive))
    expect([...archive.objects.keys()]).toEqual(mergedNames)
    archive.requests.read = 0
    expect(await readAll(archive)).toEqual(objects)
    expect(archive.requests.read).toBe(3)
  }
})

test("a merge and a stale writer's object at each step mislead neither a reader nor a second merger", async () => {
  for (let at = 0; at < 14; at++) {
    const disturbed = (archive: Archive) => {
      const disturb = Effect.orDie(Effect.andThen(merge(archive), archive.create(logName(7), stray)))
      const once = Effect.runSync(Effect.cached(disturb))
      return stepping(archive, (step) => (step >= at ? once : Effect.void))
    }
    expect(await readAll(disturbed(newArchive()))).toEqual(objects)
    const archive = newArchive()
    await run(Effect.provide(merge(disturbed(archive)), Logger.layer([])))
    expect(await readAll(archive)).toEqual(objects)
  }
})

test("a base begins a merged object, so that retention can delete all of the log before it", async () => {
  const archive = newArchive()
  const base = { timestamp: 6n, sha256: "", content: "", firstLog: 7, bytes: 0, items: 0 }
  await run(mergeBlock(archive, { last, bases: [base] }, block, {}))
  expect([...archive.objects.keys()].filter((name) => name.startsWith("merged/"))).toEqual([
    mergedName({ first: 1, last: 6 }),
    mergedName({ first: 7, last: 12 })
  ])
})

test("single objects replace a damaged merged one, but a stale writer's object does not", async () => {
  const archive = newArchive()
  archive.objects.set(mergedName(block), Uint8Array.of(1))
  await run(Effect.provide(merge(archive), Logger.layer([])))
  const problems: Array<string> = []
  expect(await readAll(archive, { onDamage: (problem: string) => problems.push(problem) })).toEqual(objects)
  expect(problems).toEqual([`${mergedName(block)} in memory is truncated: it has only 1 bytes`])
  archive.objects.set(logName(7), stray)
  expect(await readAll(archive)).toEqual(objects.map((object) => (object.number === 7 ? problems[0] : object)))
})

test("a merge goes around a damaged object, and a log that has lost its newest objects ends with the merged ones", async () => {
  const archive = newArchive()
  archive.objects.set(logName(6), Uint8Array.of(1))
  expect(await run(Effect.provide(merge(archive), Logger.layer([])))).toBe(2)
  archive.objects.set(logName(6), singles.get(logName(6))!)
  expect(await readAll(archive)).toEqual(objects)
  for (const number of [13, 14]) archive.objects.delete(logName(number))
  expect(await run(findLastNumber(archive))).toBe(12)
})
