/** The buttons that change a queue, and what a person is asked first. */
import type { QueueChange } from "@reefkv/server/internal/dashboard"
import { createContext, type ReactNode, use, useCallback, useState } from "react"
import { Confirm, type Wording } from "../parts/Confirm.tsx"
import { Note } from "../parts/Note.tsx"
import { api } from "../state/api.ts"
import { open } from "../state/route.ts"
import { listLink } from "./place.ts"

const wordingOf = (change: QueueChange): Wording => {
  const { queue } = change
  switch (change.action) {
    case "pause":
      return {
        title: `Pause ${queue}?`,
        consequence:
          "No consumer takes a message until you resume the queue. Running jobs finish, and programs can still send.",
        confirm: "Pause"
      }
    case "resume":
      return { title: `Resume ${queue}?`, consequence: "Consumers take its messages again.", confirm: "Resume" }
    case "resend":
      return {
        title: `Resend ${change.id}?`,
        consequence: "The message waits for a consumer again, and has all its attempts.",
        confirm: "Resend"
      }
    case "discard":
      return {
        title: `Discard ${change.id}?`,
        consequence: "The dead letter is deleted. This cannot be undone.",
        confirm: "Discard"
      }
    case "resendAll":
      return {
        title: `Resend all dead letters of ${queue}?`,
        consequence: "Each message waits for a consumer again, and has all its attempts. One whose id is in use stays.",
        confirm: "Resend all"
      }
    case "discardAll":
      return {
        title: `Discard all dead letters of ${queue}?`,
        consequence: "They are deleted, also those that this page does not show. This cannot be undone.",
        confirm: "Discard all"
      }
  }
}

const AskChange = createContext<(change: QueueChange) => void>(() => {})

export const ChangeButton = ({ change, children }: { readonly change: QueueChange; readonly children: string }) => {
  const ask = use(AskChange)
  return (
    <button type="button" onClick={() => ask(change)}>
      {children}
    </button>
  )
}

/** Surrounds the views with such buttons. The dialog and the note are outside of them, because a change can end its view. */
export const QueueChanges = (props: { readonly onChanged: () => void; readonly children: ReactNode }) => {
  const [asked, ask] = useState<QueueChange>()
  const [done, setDone] = useState("")
  const forget = useCallback(() => setDone(""), [])
  const onDone = (text: string): void => {
    setDone(text)
    if (asked !== undefined && "id" in asked) open(listLink(asked.queue, { state: "dead" }))
    props.onChanged()
  }
  return (
    <AskChange value={ask}>
      {props.children}
      {asked && (
        <Confirm
          wording={wordingOf(asked)}
          run={() => api.changeQueue(asked)}
          onClose={() => ask(undefined)}
          onDone={onDone}
        />
      )}
      <Note text={done} onGone={forget} />
    </AskChange>
  )
}
