/** The buttons that change a queue, and what a person is asked first. */
import type { Backlog, GroupBacklog, QueueChange } from "@reefkv/server"
import { createContext, type ReactNode, use, useCallback, useState } from "react"
import { Confirm, type Wording } from "../parts/Confirm.tsx"
import { counted } from "../parts/format.ts"
import { Note } from "../parts/Note.tsx"
import { api, messageOf } from "../state/api.ts"
import { open } from "../state/route.ts"
import { listLink } from "./route.ts"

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
    case "purge":
      return {
        title: `Purge ${counted(change.count, `${change.state} message`)} of ${queue}?`,
        consequence:
          "The messages are deleted, and never run. Running jobs and messages that are sent from now on stay. This cannot be undone.",
        confirm: "Purge"
      }
    case "purgeGroup":
      return {
        title: `Purge ${counted(change.count, "message")} of the group ${change.group} in ${queue}?`,
        consequence:
          "The group's waiting and delayed messages are deleted, including its retries. Running jobs, other groups and messages that are sent from now on stay. This cannot be undone.",
        confirm: "Purge"
      }
    case "cancel":
      return {
        title: `Cancel the message ${change.id}?`,
        consequence:
          "The message is deleted, and never runs. If it blocks a group, the group continues. This cannot be undone.",
        confirm: "Delete the message"
      }
    case "runNow":
      return {
        title: `Run ${change.id} now?`,
        consequence: "The message becomes due at once, and joins the waiting messages.",
        confirm: "Run now"
      }
    case "resend":
      return {
        title: `Resend ${change.id}?`,
        consequence: "The message is queued again, and its count of attempts is reset.",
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
        consequence:
          "Each message is queued again, and its count of attempts is reset. A dead letter is skipped if another message is using its id.",
        confirm: "Resend all"
      }
    case "discardAll":
      return {
        title: `Discard all dead letters of ${queue}?`,
        consequence: "All dead letters are deleted, including those on other pages. This cannot be undone.",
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

/** It counts first, because the page's own count has a bound and can be old. */
export const PurgeButton = (target: Pick<Backlog, "queue" | "state"> | Pick<GroupBacklog, "queue" | "group">) => {
  const ask = use(AskChange)
  const [isCounting, setCounting] = useState(false)
  const [error, setError] = useState("")
  const count = async (): Promise<void> => {
    setCounting(true)
    setError("")
    try {
      const query = String(new URLSearchParams(target))
      if ("group" in target) ask({ action: "purgeGroup", ...(await api.groupBacklog(query)) })
      else ask({ action: "purge", ...(await api.backlog(query)) })
    } catch (failure) {
      setError(messageOf(failure))
    }
    setCounting(false)
  }
  return (
    <>
      <button type="button" disabled={isCounting} onClick={count}>
        {isCounting ? "Counting…" : "group" in target ? "Purge the group" : `Purge the ${target.state} messages`}
      </button>
      {error !== "" && (
        <span className="bad" role="alert">
          {error}
        </span>
      )}
    </>
  )
}

/** Surrounds the views with such buttons. The dialog and the note are outside of them, because a change can end its view. */
export const QueueChanges = (props: { readonly onChanged: () => void; readonly children: ReactNode }) => {
  const [asked, ask] = useState<QueueChange>()
  const [done, setDone] = useState("")
  const forget = useCallback(() => setDone(""), [])
  const onDone = (text: string): void => {
    setDone(text)
    if (asked?.action === "cancel" || asked?.action === "purgeGroup") open(listLink(asked.queue))
    else if (asked !== undefined && "id" in asked)
      open(listLink(asked.queue, { state: asked.action === "runNow" ? "delayed" : "dead" }))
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
