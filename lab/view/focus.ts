/** After a redraw, ensures that Tab can reach each grid of partition buttons. Where none is a tab stop, the first becomes one. */
export function keepTabStops(): void {
  for (const rows of document.querySelectorAll('.rows')) {
    const chips = rows.querySelectorAll<HTMLElement>('.chip')
    if (chips[0] && ![...chips].some(chip => chip.tabIndex === 0)) chips[0].tabIndex = 0
  }
}

/** Makes the focused partition button the only tab stop of its grid, so that one more Tab leaves the grid. */
export function moveTabStop(event: FocusEvent & { currentTarget: HTMLElement }): void {
  for (const chip of event.currentTarget.querySelectorAll<HTMLElement>('.chip'))
    chip.tabIndex = chip === event.target ? 0 : -1
}

/** Moves the focus within a grid of partition buttons on the arrow keys, Home and End. */
export function moveFocus(event: KeyboardEvent & { currentTarget: HTMLElement }): void {
  const chips = [...event.currentTarget.querySelectorAll<HTMLElement>('.chip')]
  const current = event.target as HTMLElement
  const below = chips.filter(chip => chip.offsetTop > current.offsetTop)
  const above = chips.filter(chip => chip.offsetTop < current.offsetTop)
  const next = {
    ArrowRight: chips[chips.indexOf(current) + 1],
    ArrowLeft: chips[chips.indexOf(current) - 1],
    ArrowDown: nearest(current, below),
    ArrowUp: nearest(current, above),
    Home: chips[0],
    End: chips.at(-1),
  }[event.key]
  if (!next) return
  event.preventDefault()
  next.focus()
}

/** Returns the button in `others` that is vertically closest to `from`. Horizontal distance breaks ties. */
function nearest(from: HTMLElement, others: HTMLElement[]): HTMLElement | undefined {
  const rows = (chip: HTMLElement) => Math.abs(chip.offsetTop - from.offsetTop)
  const columns = (chip: HTMLElement) => Math.abs(chip.offsetLeft - from.offsetLeft)
  return others.sort((a, b) => rows(a) - rows(b) || columns(a) - columns(b))[0]
}
