/** Commands of a person, and what the cluster answers. */
import { type FormEvent, type KeyboardEvent, useState } from "react"
import { usePlayer, useShown } from "../state/usePlayer.ts"
import { tours } from "../tours/tours.ts"
import { Lines } from "./Lines.tsx"

const examples = ["put name Ada", "get name", "scan user/0100 user/0104", "load 400", "help"]

export const Console = ({ onTour }: { readonly onTour: (name: string) => void }) => {
  const { moment } = useShown()
  const player = usePlayer()
  const [text, setText] = useState("")
  const [back, setBack] = useState(0)
  const lines = moment?.lines ?? []
  const said = lines.filter(({ kind }) => kind === "command").map((line) => line.text)

  const send = (event: FormEvent): void => {
    event.preventDefault()
    if (text.trim() === "") return
    player.do(text.trim())
    setText("")
    setBack(0)
  }
  const press = (event: KeyboardEvent): void => {
    const step = event.key === "ArrowUp" ? 1 : event.key === "ArrowDown" ? -1 : 0
    if (step === 0) return
    event.preventDefault()
    const next = Math.min(said.length, Math.max(0, back + step))
    setBack(next)
    setText(next === 0 ? "" : (said.at(-next) ?? ""))
  }
  return (
    <section className="console" aria-labelledby="console">
      <h2 id="console">Ask the cluster</h2>
      <p className="tours">
        A whole cluster runs in this tab. Take a guided tour of{" "}
        {tours.map(({ name, title }, i) => (
          <span key={name}>
            {i === 0 ? "" : i === tours.length - 1 ? " or " : ", "}
            <button type="button" className="link" onClick={() => onTour(name)}>
              {title[0]!.toLowerCase() + title.slice(1)}
            </button>
          </span>
        ))}
        .
      </p>
      <Lines lines={lines} empty="Every answer comes from the stores of this tab." />
      <form onSubmit={send}>
        <input
          value={text}
          aria-label="Command"
          placeholder="put name Ada"
          spellCheck={false}
          autoCapitalize="off"
          autoComplete="off"
          onChange={(event) => setText(event.target.value)}
          onKeyDown={press}
        />
        <button type="submit">Send</button>
      </form>
      <p className="examples">
        {examples.map((example) => (
          <button key={example} type="button" className="link" onClick={() => player.do(example)}>
            {example}
          </button>
        ))}
      </p>
    </section>
  )
}
