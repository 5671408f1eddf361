/** The parts of a generated page. */

/** Outside of code, angle brackets would be taken for HTML. */
export const prose = (text: string): string => text.replace(/(`[^`]*`)|</g, (_, code?: string) => code ?? "&lt;")

export const oneLine = (text: string): string => text.replace(/\s*\n\s*/g, " ").trim()

export const code = (text: string): string => {
  if (text === "") return ""
  return text.includes("`") ? `\`\` ${text} \`\`` : `\`${text}\``
}

/** Empty without rows. */
export const table = (heads: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<string>>): string =>
  rows.length === 0
    ? ""
    : [heads, heads.map(() => "---"), ...rows]
        .map((cells) => `| ${cells.map((cell) => prose(oneLine(cell)).replaceAll("|", "\\|")).join(" | ")} |`)
        .join("\n")

export const fenced = (language: string, text: string): string => `\`\`\`${language}\n${text}\n\`\`\``

/** As GitHub makes it. */
export const anchorOf = (heading: string): string =>
  `#${heading
    .toLowerCase()
    .replace(/[^\w -]/g, "")
    .replaceAll(" ", "-")}`

/** `origin`: the code to change instead of the page. Empty blocks are left out. */
export const page = (title: string, origin: string, blocks: ReadonlyArray<string>): string =>
  `${[`<!-- Written by \`bun run generate\` from ${origin}. Do not edit. -->`, `# ${title}`, ...blocks]
    .filter((block) => block !== "")
    .join("\n\n")}\n`
