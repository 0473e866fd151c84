/**
 * Keeps the keyboard's focus on the page when a redraw removes the element that has it. Such an element, or one around
 * it, names its heirs with `heirs`.
 */

/** The attribute that lists where the focus goes instead: to the first of these values of `data-key` that is shown. */
export const heirs = (...keys: string[]) => ({ 'data-heirs': JSON.stringify(keys) })

export function keepingFocus(redraw: () => void): void {
  const focused = document.activeElement
  const keys: string[] = []
  for (let node = focused; node; node = node.parentElement)
    keys.push(...JSON.parse(node.getAttribute('data-heirs') ?? '[]'))
  redraw()
  if (focused?.isConnected) return
  const shown = [...document.querySelectorAll<HTMLElement>('[data-key]')].filter(each => each.checkVisibility())
  const heir = keys.flatMap(key => shown.filter(({ dataset }) => dataset.key === key))[0]
  // The user may have scrolled away while a playback or a live group moves the partition that has the focus.
  heir?.focus({ preventScroll: focused!.matches('.chip') })
}
