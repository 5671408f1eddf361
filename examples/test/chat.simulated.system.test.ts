import { expect, test } from "bun:test"
import { simulate } from "reefkv/testing"
import { ciOrHunt } from "../../scripts/sample.ts"
import { messages, messagesIn, say, speakersIn } from "../chat.ts"

test("chat: with crashes and lost answers, a browser gets each message once, and knows who has written", async () => {
  const person = async (db, { name, start, state }) => {
    for (const words of ["hello", "bye"]) {
      const said = { name, text: `${words} ${start}` }
      await say(db, "tea", said)
      state.sent.push(said)
    }
    await say(db, "coffee", { name: `${name} elsewhere`, text: "hello" })
  }
  await simulate({
    seeds: ciOrHunt(1, 3),
    // The browser outlives the server. It remembers the id of the last event, and connects again.
    state: () => ({ sent: [], browser: { lastId: undefined, lines: [], speakers: [] } }),
    processes: { ada: person, bob: person },
    workers: {
      messages: async (db, { signal, state: { browser } }) => {
        for await (const { revision, said } of messagesIn(db, "tea", browser.lastId, signal)) {
          browser.lastId = revision
          browser.lines.push(...said)
        }
      },
      speakers: async (db, { signal, state: { browser } }) => {
        for await (const names of speakersIn(db, "tea", signal)) browser.speakers = names
      }
    },
    check: async (db, { state: { browser, sent } }) => {
      const rows = await db
        .in(messages)
        .list({ prefix: ["tea"] })
        .toArray()
      const stored = rows.map(([, said]) => said)
      expect(stored).toEqual(expect.arrayContaining(sent))
      // Messages of different people can cross, but those of one person keep their order.
      for (const name of ["ada", "bob"]) {
        const ofPerson = (said) => said.name === name
        expect(browser.lines.filter(ofPerson)).toEqual(stored.filter(ofPerson))
      }
      expect(browser.lines).toHaveLength(stored.length)
      expect(browser.speakers).toEqual(["ada", "bob"])
    }
  })
}, 120_000)
