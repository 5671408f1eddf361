/**
 * What an application has after some time in use: rows of two versions of a schema, and messages in every state. The rules of
 * sample.ts hold here too. The first release that can write it is 4f46eaab.
 */
const renameMail = ({ mail, ...rest }) => ({ ...rest, email: mail })
const renameTo = ({ to }) => ({ recipient: to })

/** From 0.14 on, a migration must name the unique fields that it keeps. Earlier releases take only a function. */
export const agedDefinitions = ({ collection, queue, unchecked }, hasKeeps = false) => {
  const migrations = [hasKeeps ? { up: renameMail, keeps: ["login"] } : renameMail]
  const key = [Number]
  const index = ["joined", ["team", "joined"]]
  return {
    oldPeople: collection("people", { key, value: unchecked(), unique: ["login"], index }),
    people: collection("people", { key, value: unchecked(), unique: ["login"], index, migrations }),
    oldLetters: queue("letters", { value: unchecked() }),
    letters: queue("letters", { value: unchecked(), migrations: [renameTo] })
  }
}

/** The first half is written before the migration, and the second half after it. */
export const people = Array.from({ length: 10 }, (_, i) => ({
  login: `user${i}`,
  team: ["red", "blue"][i % 2],
  joined: new Date(Date.UTC(2020, 0, 20 - i)),
  email: `${i}@example.org`
}))

/** Leaves a consumer with a job that never ends. The caller ends the process or closes the database. */
export const writeAged = async (db, reefkv, hasKeeps: boolean) => {
  const defined = agedDefinitions(reefkv, hasKeeps)
  for (const [i, person] of people.entries()) {
    const { email, ...rest } = person
    if (i < people.length / 2) await db.in(defined.oldPeople).put([i], { ...rest, mail: email })
    else await db.in(defined.people).put([i], person)
  }
  await db.indexed(defined.people)

  const letters = db.in(defined.letters)
  await db.in(defined.oldLetters).send({ to: "dead" })
  const failing = letters.consume(() => Promise.reject(new Error("no such mailbox")), { attempts: 1 })
  while ((await Array.fromAsync(letters.dead())).length === 0) await Bun.sleep(20)
  await failing.stop()

  await letters.send({ recipient: "running" })
  const running = Promise.withResolvers<void>()
  letters.consume(() => new Promise(() => running.resolve()), { lease: "1s" })
  await running.promise
  await db.in(defined.oldLetters).send({ to: "waiting" })
  await letters.send({ recipient: "in a century" }, { delay: "36500d" })
}
