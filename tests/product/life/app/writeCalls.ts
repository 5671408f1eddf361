/** The application's writes. Model.ts has a function of the same name for each. */
export const fileBytes = 16_384
export const filesPerBatch = 200
const fileOf = (batch: number, i: number) => new Uint8Array(fileBytes).fill(batch + i)
export const isFile = (value: Uint8Array, batch: number, i: number) => Buffer.compare(value, fileOf(batch, i)) === 0

export const transferIn = async ({ accounts, mails, receipts }, tx, { amount, from, mail, stamp, to }) => {
  await tx.in(receipts).insert([stamp], amount)
  const table = tx.in(accounts)
  await table.put([from], ((await table.get(from)) ?? 0) - amount)
  await table.put([to], ((await table.get(to)) ?? 0) + amount)
  await tx.add(["transfers"], 1n)
  if (mail !== undefined) await tx.in(mails).send({ stamp, failures: mail.failures })
}

/** In the model, a put replaces the whole row, also the fields that a later version has added. */
const whole = { fresh: true }

export const writeCalls = {
  put: ({ db, fromModel, members }, { id, member }) => db.in(members).put([id], fromModel(member), whole),
  insert: ({ db, fromModel, members }, { id, member }) => db.in(members).insert([id], fromModel(member)),
  putMany: ({ db, fromModel, members }, { rows }) =>
    db.in(members).putMany(
      rows.map(([id, member]) => [[id], fromModel(member)]),
      whole
    ),
  update: async ({ db, fromModel, members }, { change, id }) =>
    (await db.in(members).update([id], (member) => ({ ...member, ...fromModel(change) }))) !== undefined,
  delete: ({ db, members }, { id }) => db.in(members).delete(id),
  add: ({ db }, { amount, space }) => db.add(["visits", space], BigInt(amount)),
  transfer: (app, call) =>
    app.db.transaction(async (tx) => {
      await transferIn(app, tx, call)
      if (call.isAbandoned) throw Object.assign(new Error("the customer has left"), { reason: "abandoned" })
    }),
  /** Its function takes a lock, and never returns. */
  hang: (app, call) =>
    app.db.transaction((tx) => transferIn(app, tx, call).then(() => new Promise(() => {})), { timeoutMs: 300 }),
  /** No other caller has this key. So `swapped` is false only if the store has run the request twice. */
  swap: async ({ db }, { space, stamp }) => {
    const key = `life/swap/${space}`
    return (await db.raw.compareAndSwap(key, await db.raw.get(key), `${stamp}`)).swapped
  },
  sendFax: async ({ db, faxes }, { stamp }) => void (await db.in(faxes).send({ stamp })),
  sendImport: async ({ db, imports }, { isPoison, stamp }) => void (await db.in(imports).send({ isPoison, stamp })),
  remind: ({ db, reminders }, { cart }) =>
    db.in(reminders).send({}, { id: `cart ${cart}`, at: new Date("2200-01-01") }),
  cancel: ({ db, reminders }, { cart }) => db.in(reminders).cancel(`cart ${cart}`),
  fill: async ({ db, files }, { batch, isRaw }) => {
    const all = Array.from({ length: filesPerBatch }, (_, i) => fileOf(batch, i))
    if (isRaw) await db.raw.putMany(all.map((file, i) => [`life/file/${batch}/${i}`, file]))
    else await db.in(files).putMany(all.map((file, i) => [[batch, i], file]))
  },
  purge: async ({ db, files }, { batch, isRaw }) =>
    isRaw ? db.raw.deleteRange({ prefix: `life/file/${batch}/` }) : db.in(files).clear({ prefix: [batch] })
}
