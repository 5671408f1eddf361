import { type FormEvent, type ReactNode, useEffect, useRef, useState } from "react"
import { messageOf } from "../state/api.ts"
import { sentence } from "./format.ts"
import { TextWithCode } from "./TextWithCode.tsx"

export interface Wording {
  readonly title: string
  /** What will happen, in words for a person who does it the first time. */
  readonly consequence: string
  readonly confirm: string
}

/** Says what will happen, does it when confirmed, and shows a refusal in place. The children are further fields. */
export const Confirm = (props: {
  readonly wording: Wording
  readonly run: () => Promise<{ readonly text: string }>
  readonly onClose: () => void
  readonly onDone: (text: string) => void
  readonly children?: ReactNode
}) => {
  const { children, onClose, onDone, run, wording } = props
  const dialog = useRef<HTMLDialogElement>(null)
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState("")
  useEffect(() => dialog.current?.showModal(), [])

  const confirm = async (event: FormEvent): Promise<void> => {
    event.preventDefault()
    setBusy(true)
    setError("")
    try {
      const { text } = await run()
      onDone(text)
      dialog.current?.close()
    } catch (failure) {
      // The user may have closed the dialog while the request was running.
      if (dialog.current?.open) setError(messageOf(failure))
      else onDone(`Error: ${messageOf(failure)}`)
      setBusy(false)
    }
  }

  return (
    <dialog ref={dialog} onClose={onClose} aria-labelledby="question" aria-describedby="consequence">
      <form onSubmit={confirm}>
        <h2 id="question">{wording.title}</h2>
        <p id="consequence">{wording.consequence}</p>
        {children}
        {error !== "" && (
          <p className="refusal" role="alert">
            <TextWithCode text={sentence(error)} />
          </p>
        )}
        <div className="buttons">
          <button type="button" onClick={() => dialog.current?.close()}>
            {busy ? "Close" : "Cancel"}
          </button>
          <button type="submit" className="main" disabled={busy}>
            {wording.confirm}
          </button>
        </div>
      </form>
    </dialog>
  )
}
