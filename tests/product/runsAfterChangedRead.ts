/** Shows the default isolation of `db`: after a change of what it has only read, a serializable transaction runs a second time. */
export const runsAfterChangedRead = async (db) => {
  let runs = 0
  const hasRead = Promise.withResolvers()
  const changed = hasRead.promise.then(() => db.add(["read"], 1n))
  await db.transaction(async (tx) => {
    runs++
    await tx.total(["read"])
    hasRead.resolve()
    await changed
    await tx.add(["written"], 1n)
  })
  return runs
}
