import { expect, test } from "bun:test"
import { chooseMove, type Situation } from "../../src/handover/chooseMove.ts"

const usual: Situation = {
  holder: { rank: "3", turn: 1 },
  rank: "5",
  isDiverged: false,
  demand: "write",
  asked: "none",
  silentMs: 0,
  objectAgeMs: 60_000
}
const releasedTo = (rank: string) => ({ holder: { rank, turn: 1, isReleased: true } })
const newer = { holder: { rank: "7", turn: 1 } }
const [claim, ask, wait] = ["claim", "ask", "wait"]

test.each([
  ["a reader beside a holder", { demand: "none" }, wait],
  ["a reader beside a free archive", { demand: "none", ...releasedTo("") }, wait],
  ["a write", {}, ask],
  ["a write just after an object of an older holder", { objectAgeMs: 0 }, wait],
  ["a write just after an object of a newer holder", { ...newer, objectAgeMs: 1_499 }, wait],
  ["a write later after an object of a newer holder", { ...newer, objectAgeMs: 1_500 }, ask],
  ["a holder that may still answer", { asked: "write", silentMs: 7_999 }, wait],
  ["a holder that has not answered", { asked: "write", silentMs: 8_000 }, claim],
  ["a quiet holder that was not asked", { silentMs: 60_000 }, ask],
  ["a write after the close of a plain writer", { holder: undefined }, claim],
  ["a reader after the close of a plain writer", { holder: undefined, demand: "none", silentMs: 8_000 }, wait],
  ["a release to this database", releasedTo("5"), claim],
  ["a release to an older database", releasedTo("4"), claim],
  ["a release to a newer database", { ...releasedTo("7"), objectAgeMs: 0 }, wait],
  ["a newer successor that has not come", { ...releasedTo("7"), asked: "write", silentMs: 8_000 }, claim],
  ["a silent holder after the write has given up", { demand: "none", asked: "write", silentMs: 8_000 }, claim],
  ["background work beside a busy holder", { demand: "background", objectAgeMs: 4_999 }, wait],
  ["background work beside a quiet holder", { demand: "background", objectAgeMs: 5_000 }, ask],
  ["background work after a close", { demand: "background", ...releasedTo("") }, claim],
  ["background work after a release to another", { demand: "background", ...releasedTo("4"), objectAgeMs: 0 }, wait],
  ["background work beside a silent holder", { demand: "background", asked: "background", silentMs: 8_000 }, claim],
  ["background work that has ended", { demand: "none", asked: "background", silentMs: 8_000 }, wait],
  ["a write of a diverged copy", { isDiverged: true }, ask],
  ["a diverged copy after a release to another", { isDiverged: true, ...releasedTo("4"), objectAgeMs: 0 }, wait],
  ["a diverged reader that has seen a holder", { isDiverged: true, demand: "none", ...releasedTo("") }, wait],
  [
    "a diverged reader that has not",
    { isDiverged: true, demand: "none", ...releasedTo(""), objectAgeMs: Infinity },
    claim
  ]
])("%s", (_, changes, move) => {
  expect(chooseMove({ ...usual, ...changes })).toEqual(move)
})
