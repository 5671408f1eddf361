/** The API of both versions. The body of a request names its action. */
import { database } from "../../lib/database"
import { emailField, users } from "../../lib/users"

const actions = {
  signUp: (db, { email, id }) => db.in(users).insert([id], { [emailField]: email, visits: 0 }),
  visit: (db, { id }) => db.in(users).update([id], (user) => ({ ...user, visits: user.visits + 1 })),
  setPlan: (db, { id, plan }) => db.in(users).update([id], (user) => ({ ...user, plan })),
  find: (db, { email }) => db.in(users).getBy(emailField, email),
  limited: async (db, { client, limit, ttl }) => {
    const count = Number(await db.add(["requests", client], 1n, { ttl }))
    return { count, isAllowed: count <= limit }
  },
  runs: (db, { seconds }) => Promise.all(seconds.map(async (second) => Number(await db.total(["runs", second]))))
}

export async function POST(request) {
  const body = await request.json()
  return Response.json({ result: await actions[body.action](await database(), body) })
}
