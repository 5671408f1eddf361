/**
 * A RocksDB engine whose sweep has stopped at an empty tombstone, whose record has replaced that of a deleted range.
 * Only releases up to 0.12 write such a record. The rules of sample.ts hold here too.
 */
export const pageRows = 500
export const pages = 4
export const keyOf = (n: number): Buffer => Buffer.from(`event/${String(n).padStart(5, "0")}`)

/** `load` imports a file of the release's folder `packages`. */
export const writeEmptyTombstone = async (load, Effect, directory: string) => {
  const { WriteBatch } = await load("engine/src/index.ts")
  const { makeRocksdbEngine } = await load("engine-rocksdb/src/index.ts")
  const inLife = (use) =>
    Effect.runPromise(Effect.scoped(Effect.flatMap(makeRocksdbEngine({ directory }), Effect.fnUntraced(use))))

  await inLife(function* (engine) {
    const batch = new WriteBatch()
    // With values of this size, the budget of a sweep ends at the last row of a page.
    for (let n = 0; n < pages * pageRows; n++) batch.put("default", keyOf(n), Buffer.alloc(34, "v"))
    yield* engine.write(batch, { sync: true })
  })
  await inLife(function* (engine) {
    yield* engine.reclaim
    const endOf = (page: number) => Buffer.concat([keyOf(page * pageRows - 1), Buffer.of(0)])
    for (let page = 0; page < pages; page++) {
      const start = page === 0 ? keyOf(0) : endOf(page)
      yield* engine.write(new WriteBatch().deleteRange("default", start, endOf(page + 1)), { sync: true })
    }
    for (let step = 0; step < 20; step++) yield* engine.reclaim
  })
}
