import type { FormEvent } from "react"
import { Choice } from "../parts/Choice.tsx"
import { Term } from "../parts/Term.tsx"
import { blank, type Entry, type KeyDraft, operations } from "./request.ts"

/** The server accepts one more. */
const ENTRIES_MAX = 16

const Field = (props: {
  readonly label: string
  readonly value: string
  readonly required?: boolean
  readonly onChange: (value: string) => void
}) => (
  <label className="field">
    {props.label}
    <input
      value={props.value}
      required={props.required === true}
      spellCheck={false}
      autoCapitalize="off"
      onChange={(event) => props.onChange(event.target.value)}
    />
  </label>
)

const VALUE_ROWS_MAX = 12

const ValueField = ({ onChange, value }: { readonly value: string; readonly onChange: (value: string) => void }) => (
  <label className="field">
    Value
    <textarea
      value={value}
      rows={Math.min(VALUE_ROWS_MAX, value.split("\n").length)}
      spellCheck={false}
      autoCapitalize="off"
      onChange={(event) => onChange(event.target.value)}
    />
  </label>
)

export const KeyForm = (props: {
  readonly draft: KeyDraft
  readonly busy: boolean
  readonly onChange: (draft: KeyDraft) => void
  readonly onSend: () => void
}) => {
  const { draft, busy, onChange, onSend } = props
  const { op, entries, isTransaction } = draft
  const several = op === "put" && isTransaction === true
  const shown = several ? entries : entries.slice(0, 1)
  const change = (at: number, part: Partial<Entry>): void => {
    const [first, ...others] = entries.map((entry, i) => (i === at ? { ...entry, ...part } : entry))
    onChange({ ...draft, entries: [first ?? blank, ...others] })
  }
  const remove = (at: number): void => {
    const [first, ...others] = entries.toSpliced(at, 1)
    onChange({ ...draft, entries: [first ?? blank, ...others] })
  }
  const send = (event: FormEvent): void => {
    event.preventDefault()
    onSend()
  }
  return (
    <form className="keys" onSubmit={send}>
      <Choice label="Operation" value={op} options={operations} onChange={(next) => onChange({ ...draft, op: next })} />
      {shown.map((entry, i) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: entries have no other identity while they are typed.
        <div className="entry" key={i}>
          <Field
            label={op === "scan" ? "Start key" : "Key"}
            value={entry.key}
            required={op !== "scan"}
            onChange={(key) => change(i, { key })}
          />
          {op === "put" && <ValueField value={entry.value} onChange={(value) => change(i, { value })} />}
          {op === "scan" && (
            <Field label="End key (optional)" value={draft.end} onChange={(end) => onChange({ ...draft, end })} />
          )}
          {i > 0 && (
            <button type="button" onClick={() => remove(i)}>
              Remove this key
            </button>
          )}
        </div>
      ))}
      <div className="tools">
        <label>
          <input
            type="checkbox"
            checked={isTransaction === true}
            onChange={(event) => onChange({ ...draft, isTransaction: event.target.checked })}
          />{" "}
          in a transaction
        </label>
        <Term name="transaction">What is a transaction?</Term>
      </div>
      <div className="buttons">
        <button type="submit" className="main" disabled={busy}>
          {op[0]!.toUpperCase() + op.slice(1)}
        </button>
        {several && entries.length < ENTRIES_MAX && (
          <button type="button" onClick={() => onChange({ ...draft, entries: [...entries, blank] })}>
            Add another key
          </button>
        )}
      </div>
    </form>
  )
}
