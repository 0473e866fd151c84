/**
 * An edit changes the height of the boards, which are above the buttons that make it. So each redraw scrolls by as
 * much as the last pressed button has moved, and a second press at the same place hits the same button.
 */

let held: Element | null = null
let revealed: Element[] = []

export function holdInPlace({ target }: Event): void {
  held = (target as Element).closest('button')
}

/** Scrolls to the element when the current redraw has ended. Of several elements, the last one wins. */
export const reveal = (element: Element): void => void revealed.push(element)

// Whoever does something else no longer points at that button.
for (const type of ['pointerdown', 'keydown', 'popstate']) addEventListener(type, () => (held = null), true)

export function keepingPlace(redraw: () => void): void {
  const before = held?.getBoundingClientRect().top
  redraw()
  if (before !== undefined && before >= 0 && before < innerHeight && held?.isConnected) {
    const top = scrollY + held.getBoundingClientRect().top - before
    // A short page could not scroll that far.
    document.body.style.minHeight = `${Math.ceil(top + innerHeight)}px`
    scrollTo({ top })
  }
  for (const element of revealed) element.scrollIntoView({ block: 'nearest' })
  revealed = []
}
